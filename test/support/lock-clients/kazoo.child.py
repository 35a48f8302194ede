# Serves kazoo's Lock with Curator-compatible node names. With the `stock` setting, it uses kazoo's default names, which
# Curator cannot order.
import re

from kazoo.client import KazooClient
from kazoo.exceptions import LockTimeout
from kazoo.recipe.lock import Lock
from lock_process import serve, settings


class CuratorLock(Lock):
    _NODE_NAME = "-lock-"
    _EXCLUDE_NAMES = ["-lock-"]


lock_class = Lock if settings.get("stock") else CuratorLock
client = KazooClient(hosts=re.sub(r"^zookeeper://|[/?].*$", "", settings["url"]), timeout=10)
client.start()


def try_lock(key, wait):
    lock = lock_class(client, "/shared/" + key)
    try:
        granted = lock.acquire(timeout=wait) if wait else lock.acquire(blocking=False)
    except LockTimeout:
        return None
    return lock if granted else None


serve(try_lock)
