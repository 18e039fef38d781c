"""Exactly-once Streams keeps its totals when it moves from Kafka.

On Barnabas it first continues with its local state. It then loses that state,
and restores it from the changelog topic.
"""

import os
import pathlib
import shutil

from exactly_once import check_settled
from harness.commands import run
from mirrored import BARNABAS, Purchases, counts, from_kafka, totals
from recipe import Recipe, expect

SOFTWARE = ('streams',)


def check(cache):
    recipe, purchases = Recipe('kafka-recipes.md'), Purchases()
    os.symlink(cache / 'streams', 'libs')
    file = pathlib.Path('Products.java')
    text = file.read_text()

    def count(address):
        file.write_text(text.replace(BARNABAS, address))
        program = recipe.start('java', 'streams.log')
        for _ in range(2):
            purchases.write(address)
            recipe.wait(f'the totals of {len(purchases.products)} at {address}',
                        lambda: totals(address, 'products'), purchases.totals())
        recipe.stop(program)

    def buy_rare_product(address):
        """Its first count is only in the copied part of the changelog."""
        run(f'kcat -P -b {address} -t purchases -K :', feed='ann:rare\n')
        purchases.products.append('rare')

    with from_kafka(recipe) as move:
        move.create_topics('purchases', 'products')
        buy_rare_product(move.kafka)
        count(move.kafka)
        purchases.write(move.kafka)
    count(BARNABAS)
    shutil.rmtree('state')
    buy_rare_product(BARNABAS)
    count(BARNABAS)
    check_settled(recipe, 'products')
    for product, seen in counts(BARNABAS, 'products').items():
        expect(f'the counts of {product}', seen, sorted(set(seen)))
