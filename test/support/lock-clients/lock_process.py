# The shared command loop of the Python clients. Uses the protocol of node.child.mjs: one JSON object per line.
import json
import sys
import threading
import time

settings = json.loads(sys.argv[1])


class DelayMonitor:
    """Measures the largest scheduling delay of this process, on a background thread."""

    def __enter__(self):
        self.longest = 0.0
        self.ended = threading.Event()
        threading.Thread(target=self.watch, daemon=True).start()
        return self

    def watch(self):
        last = time.monotonic()
        while not self.ended.wait(0.001):
            now = time.monotonic()
            self.longest = max(self.longest, now - last - 0.001)
            last = now

    def __exit__(self, *error):
        self.ended.set()


def serve(try_lock):
    """`try_lock(key, wait)` returns an object with `release()`, or None if not granted within `wait` seconds."""
    held = {}

    def acquire_or_raise(key):
        lock = try_lock(key, 60)
        if not lock:
            raise RuntimeError(key + " was not granted")
        return lock

    def acquire(key, waitMs):
        lock = try_lock(key, waitMs / 1000)
        if lock:
            held[key] = lock
        return bool(lock)

    def release(key):
        held.pop(key).release()

    def append_name(key, file, workers, times):
        for _ in range(workers * times):
            lock = acquire_or_raise(key)
            with open(file) as text:
                content = text.read()
            time.sleep(0.001)
            with open(file, "w") as text:
                text.write(content + settings["client"] + "\n")
            lock.release()
            time.sleep(0.002)

    def contend(key, workers, ms, holdMs, restMs):
        since = last = time.monotonic()
        grants, longest = 0, 0.0
        with DelayMonitor() as delay:
            while time.monotonic() < since + ms / 1000:
                lock = acquire_or_raise(key)
                now = time.monotonic()
                longest, last = max(longest, now - last), now
                grants += 1
                time.sleep(holdMs / 1000)
                lock.release()
                time.sleep(restMs / 1000)
        return {"grants": [grants], "longestMs": longest * 1000, "delayMs": delay.longest * 1000}

    commands = {"acquire": acquire, "release": release, "appendName": append_name, "contend": contend}
    send({"ready": True})
    for line in sys.stdin:
        request = json.loads(line)
        try:
            send({"id": request["id"], "output": commands[request["command"]](**request["input"])})
        except Exception as error:
            send({"id": request["id"], "error": repr(error)})


def send(message):
    print(json.dumps(message), flush=True)
