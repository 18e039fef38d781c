"""Streams counts and restores its state with the ACLs of Kafka's manual.

The page "Streams Security" recommends all operations on the topics and groups
that begin with the application id. The other rules are those of any client that
reads one topic and writes another in transactions.
"""

import json
import os
import pathlib
import shutil

import secured
from harness.commands import run
from recipe import Recipe, expect

SOFTWARE = ('streams',)
RULES = (('app', 'all', '--topic counter* --group counter*'),
         ('app', 'read', '--topic purchases'),
         ('app', 'write', '--topic products --transactional-id counter*'))


def counts():
    lines = run(r"barnabas consume products -o start -e -f '%k %s\n'").stdout
    return dict(map(str.split, lines.splitlines()))


def check(cache):
    recipe = Recipe('kafka-recipes.md')
    os.symlink(cache / 'streams', 'libs')
    # With the id of the recipe, the prefix would also cover the output topic.
    settings = {'application.id': 'counter', **secured.login('app')}
    source = pathlib.Path('Products.java')
    source.write_text(source.read_text().replace(
        '"application.id", "products"',
        json.dumps(settings, separators=(',', ','))[1:-1]))
    secured.start('app')
    secured.allow(*RULES)
    recipe.run('barnabas topic create purchases')
    for count in ('100', '200'):
        run('barnabas produce purchases', feed='tea\nmilk\n' * 100)
        program = recipe.start('java', 'streams.log')
        recipe.wait(f'the counts are {count}', counts,
                    {'tea': count, 'milk': count})
        recipe.stop(program)
        shutil.rmtree('state')
    expect('the refusals', secured.refusals(), set())
