"""Unmodified libraries for Python, with their default options, on the two nodes whose addresses are the arguments."""
import sys
from concurrent.futures import ThreadPoolExecutor

import redis
from django.conf import settings
from django.core.cache import caches
from flask import Flask
from flask_limiter import Limiter

urls = [f"redis://{address}/1" for address in sys.argv[1:]]
a, b = (redis.Redis.from_url(url) for url in urls)


def together(count, work):
    with ThreadPoolExecutor(4) as pool:
        return list(pool.map(work, range(count)))


def add_one(pipe):
    value = int(pipe.get("watched") or 0)
    pipe.multi()
    pipe.set("watched", value + 1)


assert a.pipeline().set("k", 1).zadd("z", {"x": 1.5}).zrange("z", 0, -1, withscores=True).execute()[2] == [(b"x", 1.5)]
together(40, lambda i: (a, b)[i % 2].transaction(add_one, "watched"))
assert a.get("watched") == b"40"
with a.lock("job", timeout=3600) as lock:
    assert lock.extend(60) and not b.lock("job").acquire(blocking=False)
assert not b.exists("job")

settings.configure(CACHES={
    "default": {"BACKEND": "django.core.cache.backends.redis.RedisCache", "LOCATION": urls[0]},
    **{url: {"BACKEND": "django_redis.cache.RedisCache", "LOCATION": url} for url in urls},
})
for cache in caches["default"], caches[urls[1]]:
    cache.set_many({"n": 0, "list": [1, 2]}, 3600)
    assert cache.get_many(["n", "list"]) == {"n": 0, "list": [1, 2]}
    many = {f"k{i}": i for i in range(300)}
    cache.set_many(many, 3600)
    assert cache.get_many(many) == many
    cache.delete_many(many)
    assert not cache.get_many(many)
together(100, lambda i: caches[urls[i % 2]].incr("n"))
assert caches[urls[0]].get("n") == 100
assert caches[urls[0]].delete_pattern("li*") == 1

for strategy in "fixed-window", "moving-window", "sliding-window-counter":
    app = Flask(strategy)
    limiter = Limiter(lambda: strategy, app=app, storage_uri=urls[0], strategy=strategy)
    app.route("/")(limiter.limit("3 per year")(lambda: "ok"))
    assert [app.test_client().get("/").status_code for _ in range(4)] == [200, 200, 200, 429], strategy

caches["default"].clear()
assert b.dbsize() == 0
print("done")
