"""Prints the square of each number in a queue: worker.py BROKER QUEUE"""

import sys

from barnabas import Worker

for job in Worker(sys.argv[1], sys.argv[2]):
    with job:  # Its end accepts the job, and an exception releases it.
        print(int(job.value) ** 2, flush=True)
