"""Creates topics while nodes fail, and reads the logs of the controllers."""

import datetime
import os
import re
import threading

from harness.commands import ask, run


def said_at(data, text, since):
    """Seconds from `since` until a controller logged `text`."""
    for node in sorted(os.listdir(data)):
        path = os.path.join(data, node, 'log.txt')
        if not node.startswith('controller') or not os.path.exists(path):
            continue
        with open(path, encoding='utf-8') as file:
            for line in file:
                found = re.match(r'[IWE](\d{8} \d\d:\d\d:\d\d\.\d+)', line)
                if text not in line or not found:
                    continue
                when = datetime.datetime.strptime(
                    found.group(1), '%Y%m%d %H:%M:%S.%f').timestamp()
                if when >= since:
                    return when - since
    return None


class Creator(threading.Thread):
    """Creates topics in a loop and stores the names of the created ones."""

    def __init__(self, prefix):
        super().__init__()
        self.prefix = prefix
        self.made = []
        self.failed = 0
        self.stopped = threading.Event()

    def run(self):
        number = 0
        while not self.stopped.is_set():
            number += 1
            name = '%s-%d' % (self.prefix, number)
            done = run('barnabas topic create %s -q' % name, check=False)
            if done.returncode == 0:
                self.made.append(name)
            else:
                self.failed += 1

    def stop(self):
        self.stopped.set()
        self.join()

    def check(self):
        have = {topic['name'] for topic in ask('topic list')['topics']}
        missing = [name for name in self.made if name not in have]
        assert not missing, missing
        print('%d topics answered as made, %d calls failed, none is missing' %
              (len(self.made), self.failed))
