"""Tests a broker with a group that starts on a disk without any free space.

    filled_disk_test.py BARNABAS BROKER CONTROLLER

Its data directory is copied to a small disk, which another file then fills. The
broker must start, return records and trim a topic. When there is space again,
the group must continue at its committed offset, without another restart.
"""

import os
import sys
import unittest

import replicated_cluster
from harness import commands, dev_cluster
from harness.commands import run


def read(flags):
    return run('barnabas consume t -q -n 2 ' + flags).stdout.split()


def check_on_full_disk(data, filler):
    failure = run('cat /dev/zero > ' + filler, check=False).stderr
    assert 'No space left' in failure, failure
    dev_cluster.start('--data ' + data)
    assert read('--from-beginning') == ['1', '2']
    run('barnabas topic trim t -o 2 -y')
    assert read('--from-beginning') == ['3', '4']
    os.remove(filler)
    assert read('-g billing') == ['5', '6']
    assert read('-g billing') == ['7', '8']
    run('barnabas cluster health --exit-when-healthy')


def start_on_full_disk():
    if replicated_cluster.prepare() is None:
        return
    home = commands.prepare(sys.argv[1:])
    data = os.path.join(home, 'cluster')
    directory = os.path.join(data, 'broker-100', 'data')
    try:
        dev_cluster.start('--data ' + data)
        run('seq 1000 | barnabas produce t -q')
        assert read('-g billing') + read('-g billing') == ['1', '2', '3', '4']
        run('barnabas dev stop')
        # The mount ends with this process, which has mounts of its own.
        os.rename(directory, directory + '.old')
        os.mkdir(directory)
        run('mount -t tmpfs -o size=64m tmpfs ' + directory)
        run('cp -a %s.old/. %s' % (directory, directory))
        check_on_full_disk(data, os.path.join(directory, 'filler'))
    finally:
        run('barnabas dev stop', check=False)


class FilledDiskTest(unittest.TestCase):

    def test_a_broker_starts_and_its_group_continues(self):
        start_on_full_disk()


if __name__ == '__main__':
    unittest.main(argv=sys.argv[:1])
