"""Runs the batch operations of Django's cache against a node. Usage: django_cache.py URL"""

import sys

from django.conf import settings
from django.core.cache import cache

settings.configure(CACHES={"default": {"BACKEND": "django.core.cache.backends.redis.RedisCache", "LOCATION": sys.argv[1]}})

values = {f"django:{number}": {"number": number} for number in range(200)}
assert cache.set_many(values, timeout=1000) == []
assert cache.get_many(values) == values
cache.delete_many(values)
assert cache.get_many(values) == {}
print("ok")
