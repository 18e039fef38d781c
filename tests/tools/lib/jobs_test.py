"""Tests how many compilers run at once."""

import pathlib
import tempfile
import unittest

import jobs


def allowed(groups, limits, gibibytes=64):
    files = {f'sys/fs/cgroup/{name}': text for name, text in limits.items()}
    files['proc/self/cgroup'] = groups
    files['proc/meminfo'] = f'MemAvailable: {gibibytes << 20} kB'
    with tempfile.TemporaryDirectory() as root:
        for name, text in files.items():
            file = pathlib.Path(root, name)
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_text(f'{text}\n')
        return jobs.allowed(16, pathlib.Path(root))


class JobsTest(unittest.TestCase):

    def test_memory_limits_the_cores(self):
        self.assertEqual([1, 2, 16],
                         [allowed('0::/', {}, size) for size in (1, 4, 64)])

    def test_limits_of_an_ancestor_apply(self):
        self.assertEqual(4, allowed('0::/a/b', {'a/b/memory.max': 'max',
                                                'a/memory.max': 8 << 30}))
        self.assertEqual(3, allowed('0::/a', {'cpu.max': '250 100'}))

    def test_container_with_version_1_sees_its_group_as_the_root(self):
        self.assertEqual(2, allowed('4:memory:/docker/a', {
            'memory/memory.limit_in_bytes': 4 << 30}))
        for quota, cores in ((300, 3), (-1, 16)):
            self.assertEqual(cores, allowed('1:cpu,cpuacct:/docker/a', {
                'cpu/cpu.cfs_quota_us': quota, 'cpu/cpu.cfs_period_us': 100}))

    def test_last_option_decides(self):
        for options, count in (('--jobs=3 -j 5', 5), ('--jobs HOST_CPUS*.5', 8),
                               ('--local_cpu_resources=1', 1),
                               ('-j 2 --jobs=auto', None), ('-j auto-1', 15),
                               ('--local_test_jobs=1', None)):
            self.assertEqual(count, jobs.requested(16, options))

    def test_wrong_number_is_refused(self):
        self.assertRaises(SystemExit, jobs.requested, 2, '--jobs=0')


if __name__ == '__main__':
    unittest.main()
