/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Logs to stdout with one write() per line, so that lines from different processes do not
 * interleave.
 *
 * Programs that must not block use a writer thread, the only approach that works for every kind of
 * stdout: O_NONBLOCK affects all processes that share the pipe, a writable terminal may accept less
 * than a line, and a file on a hung disk cannot be polled.
 */
#include "metallb/log.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "metallb/buf.h"
#include "metallb/utf8.h"
#include "metallb/xalloc.h"

#define VALUE_MAX      4096 /* bytes; longer field values are truncated */
#define LIMIT_INTERVAL (10 * USEC_PER_SEC)
#define LIMIT_BURST    20
#define FLUSH_MAX_MS   250 /* flush timeout at exit, in case stdout is blocked */

static const char *const level_names[] = {
	[LOG_ALL] = "all",   [LOG_DEBUG] = "debug", [LOG_INFO] = "info",
	[LOG_WARN] = "warn", [LOG_ERROR] = "error", [LOG_NONE] = "none",
};

static enum log_level min_level = LOG_INFO;
static bool as_text;

bool log_parse_level(const char *s, enum log_level *level)
{
	for (size_t i = 0; i < sizeof(level_names) / sizeof(level_names[0]); i++)
		if (strcmp(s, level_names[i]) == 0) {
			*level = (enum log_level)i;
			return true;
		}
	return false;
}

void log_set_level(enum log_level level)
{
	min_level = level;
}

void log_set_text(bool text)
{
	as_text = text;
}

/*
 * Appends a JSON string, with U+FFFD for invalid UTF-8. This does not use json-c, because the
 * privileged helper logs too, and must not load a parser.
 */
static void add_value(struct buf *b, const char *str)
{
	static const char hex[] = "0123456789abcdef";
	const uint8_t *s = (const uint8_t *)str;
	size_t len = strnlen(str, VALUE_MAX);

	buf_add_char(b, '"');
	for (size_t i = 0; i < len;) {
		size_t n = utf8_len(s + i, len - i);

		if (n == 0) {
			buf_add_str(b, "\\ufffd");
			n = 1;
		} else if (n == 3 && memcmp(s + i, "\xef\xbf\xbd", n) == 0) {
			/*
			 * Escape a literal U+FFFD too, so that decoding and encoding the output
			 * again yields the same text.
			 */
			buf_add_str(b, "\\ufffd");
		} else if (s[i] == '"' || s[i] == '\\') {
			buf_add_char(b, '\\');
			buf_add_char(b, (char)s[i]);
		} else if (s[i] == '\n') {
			buf_add_str(b, "\\n");
		} else if (s[i] < 0x20 || s[i] == 0x7f) {
			char esc[6] = {'\\', 'u', '0', '0', hex[s[i] >> 4], hex[s[i] & 15]};

			buf_add(b, esc, sizeof(esc));
		} else {
			buf_add(b, s + i, n);
		}
		i += n;
	}
	buf_add_char(b, '"');
}

static void add_pair(struct buf *b, const char *key, const char *value)
{
	if (as_text) {
		buf_printf(b, " %s=", key);
	} else {
		buf_add_char(b, ',');
		add_value(b, key);
		buf_add_char(b, ':');
	}
	add_value(b, value);
}

/* Writes one line to stdout. Returns false on a write error, which loses the rest of the line. */
static bool write_line(const char *p, size_t n)
{
	while (n > 0) {
		ssize_t done = write(STDOUT_FILENO, p, n);

		if (done < 0 && errno == EINTR)
			continue;
		if (done < 0 && errno == EAGAIN) { /* another process set O_NONBLOCK */
			struct pollfd fd = {.fd = STDOUT_FILENO, .events = POLLOUT};

			(void)poll(&fd, 1, -1);
			continue;
		}
		if (done <= 0)
			return false;
		p += done;
		n -= (size_t)done;
	}
	return true;
}

static void begin_line(struct buf *b, enum log_level level, const char *file, int line,
		       const char *msg)
{
	const char *base = strrchr(file, '/');
	char ts[40], caller[128];

	snprintf(caller, sizeof(caller), "%s:%d", base ? base + 1 : file, line);
	clock_format_rfc3339_milli(clock_wall(), ts);
	if (as_text) {
		buf_printf(b, "%s %-5s %s", ts, level_names[level], msg);
	} else {
		buf_printf(b, "{\"ts\":\"%s\",\"level\":\"%s\",\"caller\":\"%s\",\"msg\":", ts,
			   level_names[level], caller);
		add_value(b, msg);
	}
}

static void end_line(struct buf *b)
{
	buf_add_str(b, as_text ? "\n" : "}\n");
}

/* ---- writer thread ---- */

static struct {
	pthread_mutex_t lock;
	pthread_cond_t filled;
	struct buf queue; /* lines that the thread has not taken yet */
	bool full;        /* drop new lines until the queue has drained */
	uint64_t dropped, reported;
} writer = {.lock = PTHREAD_MUTEX_INITIALIZER, .filled = PTHREAD_COND_INITIALIZER};

static bool has_writer;
static atomic_size_t unwritten; /* bytes queued or being written */

static void put_line(const char *line, size_t n)
{
	pthread_mutex_lock(&writer.lock);
	if (writer.full || writer.queue.len + n > LOG_QUEUE_MAX) {
		writer.full = true;
		writer.dropped++;
	} else {
		buf_add(&writer.queue, line, n);
		atomic_fetch_add(&unwritten, n);
		pthread_cond_signal(&writer.filled);
	}
	pthread_mutex_unlock(&writer.lock);
}

/* Logs the number of dropped lines after output resumes. The caller must hold writer.lock. */
static void report_dropped(void)
{
	size_t before = writer.queue.len;
	char lines[24];

	if (writer.dropped == writer.reported)
		return;
	snprintf(lines, sizeof(lines), "%llu",
		 (unsigned long long)(writer.dropped - writer.reported));
	writer.reported = writer.dropped;
	begin_line(&writer.queue, LOG_WARN, __FILE__, __LINE__,
		   "dropped log lines because stdout was blocked");
	add_pair(&writer.queue, "lines", lines);
	end_line(&writer.queue);
	atomic_fetch_add(&unwritten, writer.queue.len - before);
}

/*
 * Writes `lines` to stdout and returns the number of lines that could not be written. *ok reports
 * whether the last line was written.
 */
static unsigned write_lines(const struct buf *lines, bool *ok)
{
	const char *end = lines->data + lines->len;
	unsigned lost = 0;

	for (const char *p = lines->data, *next; p < end; p = next) {
		next = (const char *)memchr(p, '\n', (size_t)(end - p)) + 1;
		*ok = write_line(p, (size_t)(next - p));
		if (!*ok)
			lost++;
	}
	return lost;
}

static void *writer_main(void *unused)
{
	struct buf batch = {0};

	(void)unused;
	pthread_mutex_lock(&writer.lock);
	for (;;) {
		struct buf empty = batch;
		size_t done;
		unsigned lost;
		bool ok = false;

		while (writer.queue.len == 0)
			pthread_cond_wait(&writer.filled, &writer.lock);
		batch = writer.queue;
		writer.queue = empty;
		pthread_mutex_unlock(&writer.lock);
		lost = write_lines(&batch, &ok);
		done = batch.len;
		buf_clear(&batch);
		pthread_mutex_lock(&writer.lock);
		writer.dropped += lost;
		if (writer.queue.len == 0)
			writer.full = false;
		if (ok && !writer.full)
			report_dropped();
		atomic_fetch_sub(&unwritten, done);
	}
	return NULL;
}

/* Waits up to FLUSH_MAX_MS for the writer thread to drain the queue. Async-signal-safe. */
static void wait_written(void)
{
	for (int ms = 0; ms < FLUSH_MAX_MS && atomic_load(&unwritten) > 0; ms++)
		(void)poll(NULL, 0, 1);
}

/*
 * Flushes the log on a fatal signal, then raises the signal again. SA_RESETHAND has restored the
 * default action, so the signal kills the process. A container's PID 1 is immune to its own
 * signals, and exits with the status that the container runtime reports for that signal.
 */
static void on_fatal(int sig)
{
	wait_written();
	(void)raise(sig);
	_exit(128 + sig);
}

static void watch_fatal_signals(void)
{
	static const int signals[] = {SIGABRT, SIGSEGV, SIGBUS, SIGILL, SIGFPE};
	struct sigaction action = {.sa_handler = on_fatal,
				   .sa_flags = (int)(SA_RESETHAND | SA_NODEFER)};
	struct sigaction old;

	for (size_t i = 0; i < ARRAY_SIZE(signals); i++)
		/* Do not replace an existing signal handler, such as a sanitizer's. */
		if (sigaction(signals[i], NULL, &old) == 0 && old.sa_handler == SIG_DFL)
			(void)sigaction(signals[i], &action, NULL);
}

void log_writer_start(void)
{
	sigset_t all, before;
	pthread_t thread;
	int r;

	sigfillset(&all); /* only the event loop thread handles signals */
	pthread_sigmask(SIG_SETMASK, &all, &before);
	r = pthread_create(&thread, NULL, writer_main, NULL);
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	if (r != 0) {
		log_warn("failed to start log writer thread, logging synchronously", "error",
			 strerror(r), NULL);
		return;
	}
	pthread_detach(thread);
	has_writer = true;
	watch_fatal_signals();
	atexit(wait_written);
}

uint64_t log_dropped(void)
{
	uint64_t n;

	pthread_mutex_lock(&writer.lock);
	n = writer.dropped;
	pthread_mutex_unlock(&writer.lock);
	return n;
}

/* ---- formatting and rate-limiting log lines ---- */

static bool is_enabled(enum log_level level)
{
	return level >= min_level && min_level != LOG_NONE;
}

static struct buf line_buf; /* the current line; the buffer is reused */

static void finish_line(void)
{
	end_line(&line_buf);
	if (has_writer)
		put_line(line_buf.data, line_buf.len);
	else
		(void)write_line(line_buf.data, line_buf.len);
}

static void write_pairs(enum log_level level, const char *file, int line, const char *msg,
			va_list pairs, unsigned suppressed)
{
	buf_clear(&line_buf);
	begin_line(&line_buf, level, file, line, msg);
	for (const char *key, *value;
	     (key = va_arg(pairs, const char *)) && (value = va_arg(pairs, const char *));)
		add_pair(&line_buf, key, value);
	if (suppressed > 0)
		add_pair(&line_buf, "suppressed", log_int(suppressed));
	finish_line();
}

void log_write_list(enum log_level level, const char *file, int line, const char *msg,
		    const char *const *pairs)
{
	if (!is_enabled(level))
		return;
	buf_clear(&line_buf);
	begin_line(&line_buf, level, file, line, msg);
	for (size_t i = 0; pairs[i] && pairs[i + 1]; i += 2)
		add_pair(&line_buf, pairs[i], pairs[i + 1]);
	finish_line();
}

void log_write(enum log_level level, const char *file, int line, const char *msg, ...)
{
	va_list pairs;

	if (!is_enabled(level))
		return;
	va_start(pairs, msg);
	write_pairs(level, file, line, msg, pairs, 0);
	va_end(pairs);
}

void log_write_limited(struct log_limit *l, enum log_level level, const char *file, int line,
		       const char *msg, ...)
{
	unsigned suppressed;
	va_list pairs;

	if (!is_enabled(level) ||
	    !log_limit_ok(l, clock_now(), LIMIT_INTERVAL, LIMIT_BURST, &suppressed))
		return;
	va_start(pairs, msg);
	write_pairs(level, file, line, msg, pairs, suppressed);
	va_end(pairs);
}

bool log_limit_ok(struct log_limit *l, usec_t now, usec_t interval, unsigned burst,
		  unsigned *suppressed)
{
	*suppressed = 0;
	if (now >= l->next) {
		l->tokens = burst;
		l->next = now + interval;
	}
	if (l->tokens == 0) {
		l->suppressed++;
		return false;
	}
	l->tokens--;
	*suppressed = l->suppressed;
	l->suppressed = 0;
	return true;
}

const char *log_int(long long v)
{
	static char bufs[8][24];
	static unsigned next;
	char *b = bufs[next++ % 8];

	snprintf(b, sizeof(bufs[0]), "%lld", v);
	return b;
}
