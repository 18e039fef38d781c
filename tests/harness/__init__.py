"""What the tests in Python share; see README.md."""
