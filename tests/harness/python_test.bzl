"""Tests in Python."""

PROGRAMS = [
    "//tools/cli:barnabas",
    "//broker:barnabas-broker",
    "//controller:barnabas-controller",
]

PROGRAM_PATHS = ["$(location %s)" % program for program in PROGRAMS]

def python_test(name, src = None, programs = True, args = None, data = [], size = "medium", **kwargs):
    """Runs a Python file that may import `harness`.

    Args:
      name: the target.
      src: the file; by default `name` with ".py".
      programs: whether the test needs the three programs.
      args: the arguments of the file; by default the paths of the programs.
      data: further files.
      size: as for sh_test.
      **kwargs: as for sh_test.
    """
    src = src or name + ".py"
    if args == None:
        args = PROGRAM_PATHS if programs else []
    tier = "full" if "full" in kwargs.get("tags", []) else "tests"
    files = [src, "//tests/harness", "@installed//:" + tier] + (PROGRAMS if programs else [])
    native.sh_test(
        name = name,
        srcs = ["//tests/harness:run_python.sh"],
        args = ["$(location %s)" % src] + args,
        data = files + [file for file in data if file not in files],
        size = size,
        **kwargs
    )

def feature_test(name, main_path, tags = [], **kwargs):
    """Runs a Python file in --full, and some of its cases in tools/test.

    Args:
      name: the target with all cases. The other one ends with "_main_path_test".
      main_path: the cases for tools/test, as CLASS.METHOD.
      tags: further tags of the target with all cases.
      **kwargs: as for python_test.
    """
    python_test(name = name, tags = ["full"] + tags, **kwargs)
    python_test(
        name = name[:-len("test")] + "main_path_test",
        src = name + ".py",
        args = PROGRAM_PATHS + main_path,
        **kwargs
    )

def page_test(name, page, brokers = 1, **kwargs):
    """Runs the commands of a page on a new cluster, and compares their output.

    Args:
      name: the target.
      page: a text file with commands, their output and their exit codes.
      brokers: the number of brokers.
      **kwargs: as for python_test.
    """
    python_test(
        name = name,
        src = "//tests/harness:pages.py",
        args = PROGRAM_PATHS + ["$(location %s)" % page, str(brokers)],
        data = [page],
        **kwargs
    )
