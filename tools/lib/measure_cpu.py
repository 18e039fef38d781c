#!/usr/bin/python3 -IS
"""Runs a test, and adds the CPU time of all its processes to its log.

    measure_cpu.py PROGRAM [ARGUMENT…]

.bazelrc names it in --run_under, and test_summary.py reads the line. It adopts
servers that detach from the test, so their time counts too. The kernel does not
report the time of processes that it kills at the end of a PID namespace.

Linux divides the CPU between sessions, and each detached server has its own.
Sandboxed tests would all starve in Bazel's session, so each gets a new one.
"""

import contextlib
import ctypes
import os
import signal
import sys

_PR_SET_CHILD_SUBREAPER = 36


def _seconds_of_running_descendants() -> float:
    children: dict[int, list[tuple[int, int]]] = {}
    for name in filter(str.isdigit, os.listdir('/proc')):
        try:
            with open(f'/proc/{name}/stat', 'rb') as file:
                fields = file.read().rpartition(b')')[2].split()
        except (FileNotFoundError, ProcessLookupError, PermissionError):
            # The process has ended, or belongs to another user.
            continue
        children.setdefault(int(fields[1]), []).append(
            (int(name), sum(map(int, fields[11:15]))))
    total, unvisited = 0, children.pop(os.getpid(), [])
    while unvisited:
        process, ticks = unvisited.pop()
        total += ticks
        unvisited += children.pop(process, [])
    return total / os.sysconf('SC_CLK_TCK')


def _execute(command: list[str]) -> None:
    """Undoes what Python has changed in the signals and the environment."""
    for number in (signal.SIGPIPE, signal.SIGXFSZ):
        signal.signal(number, signal.SIG_DFL)
    with open('/proc/self/environ', 'rb') as file:
        entries = [entry.partition(b'=') for entry in file.read().split(b'\0')]
    # Without --run_under, Bazel also starts a test by its absolute path.
    program = os.path.abspath(command[0])
    os.execve(program, [program, *command[1:]],
              {name: value for name, _, value in entries if name})


def main(command: list[str]) -> int:
    # `bazel run` also uses --run_under.
    if 'TEST_TARGET' not in os.environ:
        _execute(command)
    if ctypes.CDLL(None, use_errno=True).prctl(_PR_SET_CHILD_SUBREAPER, 1):
        raise OSError(ctypes.get_errno(), 'cannot adopt the servers of a test')
    # The leader of the session is outside the PID namespace of the sandbox.
    shares_session = os.getsid(0) == 0
    signals = (signal.SIGINT, signal.SIGTERM)
    mask = signal.pthread_sigmask(signal.SIG_BLOCK, signals)
    test = os.fork()
    if test == 0:
        if shares_session:
            os.setsid()
        signal.pthread_sigmask(signal.SIG_SETMASK, mask)
        _execute(command)

    # Bazel signals its whole process group, and the test may need time to end.
    def pass_on(number: int, _frame: object) -> None:
        if shares_session:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(test, number)

    for number in signals:
        signal.signal(number, pass_on)
    signal.pthread_sigmask(signal.SIG_SETMASK, mask)
    process, status = os.wait()
    while process != test:
        process, status = os.wait()
    times = os.times()
    seconds = (times.children_user + times.children_system +
               _seconds_of_running_descendants())
    code = os.waitstatus_to_exitcode(status)
    if code < 0:
        print(f'The test ended with signal {-code}.', file=sys.stderr)
    print(f'CPU time of the test: {seconds:.2f} s', file=sys.stderr)
    return code if code >= 0 else 128 - code


if __name__ == '__main__':
    sys.exit(main(sys.argv[1:]))
