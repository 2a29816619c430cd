"""Python tests and the test clusters."""
