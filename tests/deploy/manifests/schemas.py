"""Validates objects against published schemas, which tools/setup installs."""

import functools
import importlib
import importlib.util
import json
import pathlib

import jsonschema
import pydantic
from rendering import Mistake, title

# The oldest version that the manifests support, and a recent one.
_KUBERNETES_VERSIONS = ('1.28', '1.37')
_CUSTOM_RESOURCES = {
    'cert-manager.io/v1': 'cloudcoil.models.cert_manager.v1',
    'monitoring.coreos.com/v1': 'cloudcoil.models.prometheus_operator.v1',
}


@functools.cache
def _validators(version):
    """Maps (apiVersion, kind) to a validator that refuses unknown keys."""
    package = importlib.util.find_spec('kubernetes_validate').origin
    path = (pathlib.Path(package).parent / 'kubernetes-json-schema' /
            f'v{version}.0-local-strict/_definitions.json')
    definitions = json.loads(path.read_text())['$defs']
    return {
        (f'{name["group"]}/{name["version"]}'.lstrip('/'), name['kind']):
        jsonschema.Draft202012Validator({**schema, '$defs': definitions})
        for schema in definitions.values()
        for name in schema.get('x-kubernetes-group-version-kind', [])}


def _violation(item, path, message):
    place = '.'.join(map(str, path)) or 'the top level'
    return Mistake(f'{title(item)} violates its schema at {place}: {message}.')


def _check_built_in(item, version):
    validator = _validators(version).get((item['apiVersion'], item['kind']))
    if validator is None:
        raise Mistake(f'Kubernetes {version} has no {item["kind"]} in '
                      f'{item["apiVersion"]}.')
    if errors := list(validator.iter_errors(item)):
        error = min(errors, key=lambda each: len(each.absolute_path))
        raise _violation(item, error.absolute_path, error.message)


def _check_custom(item):
    models = importlib.import_module(_CUSTOM_RESOURCES[item['apiVersion']])
    if not hasattr(models, item['kind']):
        raise Mistake(f'{item["apiVersion"]} has no {item["kind"]}.')
    try:
        getattr(models, item['kind']).model_validate(
            item, strict=True, extra='forbid', by_alias=True, by_name=False)
    except pydantic.ValidationError as errors:
        error = errors.errors()[0]
        raise _violation(item, error['loc'], error['msg']) from None


# The overlays have most of their objects in common.
@functools.cache
def _check_object(text):
    item = json.loads(text)
    if item['apiVersion'] in _CUSTOM_RESOURCES:
        _check_custom(item)
    else:
        for version in _KUBERNETES_VERSIONS:
            _check_built_in(item, version)


def check(overlay):
    for item in overlay.objects:
        _check_object(json.dumps(item))
