"""Uses Django's cache in one way, with the aliases that the README gives for eviction."""
import re
import sys
from pathlib import Path

import django
from django.conf import settings
from django.contrib.sessions.backends.cache import SessionStore
from django.core.cache import cache, caches
from django.http import HttpResponse
from django.template import Context, Engine
from django.test import RequestFactory
from django.views.decorators.cache import cache_page

backend, port, use = sys.argv[1:]
readme = (Path(__file__).parents[4] / "examples/django/README.md").read_text()
configuration = {}
for block in re.findall(r"```python\n(CACHES.*?)```", readme, re.DOTALL):
    exec(block.replace("guarded_cache.builtin.GuardedCache", backend).replace("7001", port), configuration)
settings.configure(
    **{name: value for name, value in configuration.items() if name.isupper()},
    ALLOWED_HOSTS=["testserver"],
    SECRET_KEY="test",
)
django.setup()


def render(template):
    Engine(libraries={"cache": "django.templatetags.cache"}).from_string(template).render(Context())


def view(request):
    return HttpResponse("page")


def count(key, first):
    cache.get_or_set(key, first, 600)
    cache.incr(key)


uses = {
    "fill": lambda: cache.get_or_set("row", lambda: "row", 600),
    "fill without a TTL": lambda: cache.get_or_set("forever", lambda: "row", None),
    "page": lambda: cache_page(600, cache="pages")(view)(RequestFactory().get("/")),
    "fragment": lambda: render('{% load cache %}{% cache 600 menu using="pages" %}menu{% endcache %}'),
    "plain value": lambda: caches["pages"].set("value", "row"),
    "session": lambda: SessionStore().create(),
    "lock": lambda: cache.add("pages:lock", "owner", 600),
    "rate limit": lambda: count("pages:limit", 0),
    "counter that began as a fill": lambda: count("visits", lambda: 0),
}
uses[use]()
print("{}")
