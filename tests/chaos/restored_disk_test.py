"""Tests a power cut right after a controller and a broker were restored.

    restored_disk_test.py BARNABAS BROKER CONTROLLER
"""

import os
import sys
import unittest

import replicated_cluster
from harness import commands, dev_cluster
from harness.commands import run


class RestoredDiskTest(unittest.TestCase):

    def test_restored_files_survive_a_power_cut(self):
        if replicated_cluster.prepare() is None:
            return
        data = os.path.join(commands.prepare(sys.argv[1:]), 'cluster')
        self.addCleanup(run, 'barnabas dev stop', check=False)
        dev_cluster.start('--data ' + data)
        run('echo before | barnabas produce t -q && barnabas dev stop')
        # The broker has a whole file system, and the controller a folder of
        # one. Servers sync these in different ways.
        disks = [replicated_cluster.Disk(f'{data}.{number}', f'{data}/{place}')
                 for number, place in enumerate(('controller-1',
                                                 'broker-100/data'))]
        for disk in disks:
            os.rename(disk.place, disk.image + '.copy')
            os.mkdir(disk.place)
            disk.make()
            run(f'cp -a {disk.image}.copy/. {disk.place}')
        dev_cluster.start('--data ' + data)
        run('echo after | barnabas produce t -q')
        for disk in disks:
            disk.lose_power()
        for node in (100, 1):
            run(f'barnabas dev kill {node}', check=False)
        for disk in disks:
            disk.unmount()
            disk.mount()
        run(f'cp {disks[0].image}.copy/node.yaml {disks[0].place}')
        dev_cluster.start('--data ' + data)
        self.assertEqual(run('barnabas consume t -o start -e').stdout.split(),
                         ['before', 'after'])


if __name__ == '__main__':
    unittest.main(argv=sys.argv[:1])
