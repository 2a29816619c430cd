/* SPDX-License-Identifier: Apache-2.0 */
#include "metallb/flags.h"

#include <string.h>

#include "metallb/xalloc.h"

static bool number_parse(const char *text, int *out)
{
	int v = 0;

	if (!*text)
		return false;
	for (; *text; text++) {
		if (*text < '0' || *text > '9')
			return false;
		v = v * 10 + (*text - '0');
		if (v > 65535)
			return false;
	}
	*out = v;
	return true;
}

bool flag_parse_bool(const char *text, bool *out)
{
	static const char *const yes[] = {"1", "t", "T", "true", "TRUE", "True"};
	static const char *const no[] = {"0", "f", "F", "false", "FALSE", "False"};

	for (size_t i = 0; i < ARRAY_SIZE(yes); i++) {
		if (strcmp(text, yes[i]) == 0 || strcmp(text, no[i]) == 0) {
			*out = strcmp(text, yes[i]) == 0;
			return true;
		}
	}
	return false;
}

bool flag_is_bool(const struct flag *f)
{
	return f->type == FLAG_BOOL || f->type == FLAG_CUSTOM_BOOL;
}

static bool flag_set(const struct flags *flags, const struct flag *f, void *out, const char *value,
		     struct err *err)
{
	void *at = (char *)out + f->offset;

	switch (f->type) {
	case FLAG_STRING:
		*(const char **)at = value;
		return true;
	case FLAG_BOOL:
		return flag_parse_bool(value, at) ||
		       err_set(err, "--%s: \"%s\" must be true or false", f->name, value);
	case FLAG_NUMBER:
		return number_parse(value, at) ||
		       err_set(err, "--%s: \"%s\" must be an integer from 0 to 65535", f->name,
			       value);
	case FLAG_CUSTOM:
	case FLAG_CUSTOM_BOOL:
		return flags->set(out, f, value, err);
	}
	return err_set(err, "--%s: unknown type", f->name);
}

static const struct flag *flag_find(const struct flags *f, const char *name, size_t len)
{
	if (len == 1 && *name == 'h')
		return flag_find(f, "help", 4);
	for (size_t i = 0; i < f->n; i++)
		if (strlen(f->items[i].name) == len && memcmp(f->items[i].name, name, len) == 0)
			return &f->items[i];
	return NULL;
}

static bool handle_unknown(const struct flags *f, void *out, const char *arg, const char *name,
			   size_t len, struct err *err)
{
	return f->unknown ? f->unknown(out, arg, name, len, err)
			  : err_set(err, "unknown flag --%.*s", (int)len, name);
}

static bool argv_parse(const struct flags *f, void *out, int argc, char **argv, struct err *err)
{
	for (int i = 1; i < argc; i++) {
		const char *arg = argv[i], *name = arg + strspn(arg, "-");
		size_t dashes = (size_t)(name - arg), len = strcspn(name, "=");

		if (dashes == 0 || dashes > 2 || len == 0)
			return err_set(err, "unexpected argument \"%s\"", arg);
		const struct flag *flag = flag_find(f, name, len);
		const char *value = name[len] ? name + len + 1 : NULL;

		if (!flag) {
			if (!handle_unknown(f, out, arg, name, len, err))
				return false;
			if (!value && i + 1 < argc && argv[i + 1][0] != '-')
				i++;
			continue;
		}
		if (!value && flag_is_bool(flag))
			value = "true";
		else if (!value && i + 1 < argc)
			value = argv[++i];
		if (!value)
			return err_set(err, "--%s needs a value", flag->name);
		if (!flag_set(f, flag, out, value, err))
			return false;
	}
	return true;
}

bool flags_parse(const struct flags *f, void *out, int argc, char **argv, flags_env_fn *env,
		 struct err *err)
{
	for (size_t i = 0; i < f->n; i++) {
		const char *v = f->items[i].env ? env(f->items[i].env) : NULL;

		if (!flag_set(f, &f->items[i], out, v && *v ? v : f->items[i].default_value, err))
			return false;
	}
	return argv_parse(f, out, argc, argv, err);
}

void flags_help(const struct flags *flags, struct buf *out)
{
	for (size_t i = 0; i < flags->n; i++) {
		const struct flag *f = &flags->items[i];

		buf_printf(out, "  --%s\n        %s", f->name, f->help);
		if (f->default_value[0] &&
		    (!flag_is_bool(f) || strcmp(f->default_value, "true") == 0))
			buf_printf(out, " (default %s)", f->default_value);
		if (f->env)
			buf_printf(out, " [$%s]", f->env);
		buf_add_char(out, '\n');
	}
}
