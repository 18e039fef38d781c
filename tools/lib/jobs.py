"""Prints how many compilers may run at once.

    jobs.py [BAZEL-OPTION…]

The last --jobs or --local_cpu_resources of ~/.bazelrc and the options decides.
Without one, the answer is the number of cores that the memory and the limits of
the cgroups allow.
"""

import math
import os
import re
import sys
from collections.abc import Iterator
from pathlib import Path

_COMPILER_BYTES = 1.5 * 2**30
_BAZEL_BYTES = 0.75 * 2**30


def _limits(root: Path, controller: str, *names: str) -> Iterator[list[int]]:
    """Yields the numbers in these files, for our cgroup and its ancestors.

    The controller is empty for version 2 of cgroups.
    """
    membership = root / 'proc/self/cgroup'
    if not membership.exists():
        return
    for line in membership.read_text().splitlines():
        _, controllers, path = line.split(':', 2)
        if controller not in controllers.split(','):
            continue
        group = Path(path.lstrip('/'))
        for folder in (group, *group.parents):
            files = [root / 'sys/fs/cgroup' / controller / folder / name
                     for name in names]
            if all(os.access(file, os.R_OK) for file in files):
                words = ' '.join(file.read_text() for file in files).split()
                # "max" and "-1" mean that there is no limit.
                if all(word.isdigit() for word in words):
                    yield [int(word) for word in words]


def allowed(cores: int, root: Path = Path('/')) -> int:
    memory = 1024 * int(re.findall(r'MemAvailable: *(\d+)',
                                   (root / 'proc/meminfo').read_text())[0])
    for (limit,) in (*_limits(root, '', 'memory.max'),
                     *_limits(root, '', 'memory.high'),
                     *_limits(root, 'memory', 'memory.limit_in_bytes')):
        memory = min(memory, limit)
    for quota, period in (
            *_limits(root, '', 'cpu.max'),
            *_limits(root, 'cpu', 'cpu.cfs_quota_us', 'cpu.cfs_period_us')):
        cores = min(cores, math.ceil(quota / period))
    return max(1, min(cores, int((memory - _BAZEL_BYTES) / _COMPILER_BYTES)))


def requested(cores: int, options: str) -> int | None:
    values = re.findall(r'(?:^|\s)(?:--jobs|-j|--local_cpu_resources)'
                        r'[= ]+["\']?([^\s"\']*)', options)
    if not values or values[-1] == 'auto':
        return None
    if re.fullmatch(r'[1-9]\d*', values[-1]):
        return int(values[-1])
    formula = re.fullmatch(r'(?:auto|HOST_CPUS)(?:([-*])(\d*\.?\d+))?',
                           values[-1])
    if not formula:
        sys.exit(f'error: --jobs is "{values[-1]}"; give a positive number')
    operand = float(formula[2] or 0)
    return max(1, round(cores * operand if formula[1] == '*'
                        else cores - operand))


def main(options: list[str]) -> None:
    settings = Path.home() / '.bazelrc'
    if settings.exists():
        options = re.findall(r'^(?:build|common)\s([^#\n]*)',
                             settings.read_text(), re.M) + options
    cores = len(os.sched_getaffinity(0))
    print(requested(cores, ' '.join(options)) or allowed(cores))


if __name__ == '__main__':
    main(sys.argv[1:])
