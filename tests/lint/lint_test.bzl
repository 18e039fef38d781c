"""Declares the tests of this folder."""

def lint_test(name, size = "small", tags = []):
    """Runs NAME.sh every time and outside the sandbox: it reads the workspace.

    Args:
      name: The name of the test.
      size: The size of the test.
      tags: Further tags, which select the tier.
    """
    native.sh_test(
        name = name,
        size = size,
        srcs = [name + ".sh"],
        data = ["lint.sh", "new_files.sh"],
        tags = ["debian12", "external", "local"] + tags,
    )
