"""Streams counts each record once while it and each broker are killed.

The output has each count once only without the cache of Streams, so the check
is that the counts of a product rise, and end at the right value.
"""

import collections
import os

from barnabas import Producer, Reader
from exactly_once import (
    BROKERS,
    GRPC,
    check_settled,
    committed,
    kill_in_transaction,
    restart_broker,
)
from harness.commands import run
from recipe import PATIENCE_S, Recipe, expect, follow

SOFTWARE = ('streams',)


def check(cache):
    recipe = Recipe('kafka-recipes.md')
    os.symlink(cache / 'streams', 'libs')
    run('barnabas dev start --brokers 3')
    recipe.run('barnabas topic create purchases')
    ordered, counts = collections.Counter(), {}

    def order():
        with Producer(GRPC) as producer:
            for number in range(10000):
                product = f'product {number % 11}'
                producer.send('purchases', product, key=f'customer {number}')
                ordered[product] += 1

    def order_until_counted():
        with Reader(GRPC, 'products', begin='end') as news:
            list(news.records(timeout=1))
            order()
            expect('new counts',
                   len(list(news.records(limit=1, timeout=PATIENCE_S))), 1)

    for broker in BROKERS:
        program = recipe.start('java', 'streams.log')
        order_until_counted()
        order()
        restart_broker(broker)
        order_until_counted()
        kill_in_transaction(recipe, program, order)
    recipe.start('java', 'streams.log')
    wanted = {name: str(count) for name, count in ordered.items()}
    with Reader(GRPC, 'products') as reader:
        recipe.wait(f'the counts of {ordered.total()} orders are right',
                    lambda: follow(reader, counts), wanted)
    check_settled(recipe, 'products')
    history = collections.defaultdict(list)
    for record in committed('products'):
        history[record.key.decode()].append(int(record.value))
    for product, seen in history.items():
        expect(f'the counts of {product}', seen, sorted(set(seen)))
        expect(f'the last count of {product}', seen[-1], ordered[product])
