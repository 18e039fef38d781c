"""Streams counts records, and restores its counts after losing its state."""

import collections
import os
import shutil

from barnabas import Producer, Reader
from harness.commands import run
from recipe import Recipe, follow, say

SOFTWARE = ('streams',)
GRPC = 'localhost:9292'


def check(cache):
    recipe = Recipe('kafka-recipes.md')
    os.symlink(cache / 'streams', 'libs')
    run('barnabas dev start --brokers 3')
    recipe.run('barnabas topic create purchases')
    ordered, counts = collections.Counter(), {}
    with Reader(GRPC, 'products') as reader:
        for products in (7, 11):
            with Producer(GRPC) as producer:
                for number in range(1000):
                    product = f'product {number % products}'
                    producer.send('purchases', product,
                                  key=f'customer {number}')
                    ordered[product] += 1
            program = recipe.start('java', 'streams.log')
            recipe.wait(f'the counts of {ordered.total()} orders are right',
                        lambda: follow(reader, counts),
                        {name: str(count) for name, count in ordered.items()})
            recipe.stop(program)
            shutil.rmtree('state')
            say('stopped the program and deleted its state')
