// The counterpart of node.child.mjs for Apache Curator. Uses InterProcessMutex, or InterProcessReadWriteLock if the
// `recipe` setting selects it. lock-process.ts launches it from this source file.
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.recipes.locks.InterProcessReadWriteLock;
import org.apache.curator.retry.RetryOneTime;

public class Curator {
    static final String NAME = "curator";
    static final ConcurrentHashMap<String, InterProcessMutex> held = new ConcurrentHashMap<>();
    static final ExecutorService threads = Executors.newCachedThreadPool();
    // A Curator mutex must be released by the thread that acquired it.
    static final ExecutorService ownerThread = Executors.newSingleThreadExecutor();
    static CuratorFramework client;
    static boolean usesReadWriteLock;

    public static void main(String[] args) throws Exception {
        usesReadWriteLock = args[0].contains("\"recipe\":\"read-write-lock\"");
        String servers = stringField(args[0], "url").replaceFirst("^zookeeper://", "").replaceFirst("[/?].*$", "");
        client = CuratorFrameworkFactory.newClient(servers, 10_000, 5_000, new RetryOneTime(100));
        client.start();
        client.blockUntilConnected();
        send("{\"ready\":true}");
        BufferedReader lines = new BufferedReader(new InputStreamReader(System.in));
        for (String line = lines.readLine(); line != null; line = lines.readLine()) {
            String request = line;
            threads.submit(() -> handle(request));
        }
        System.exit(0);
    }

    static void handle(String request) {
        String id = numberField(request, "id");
        try {
            send("{\"id\":" + id + ",\"output\":" + execute(request) + "}");
        } catch (Throwable error) {
            send("{\"id\":" + id + ",\"error\":\"" + error.toString().replaceAll("[^\\w .:-]", " ") + "\"}");
        }
    }

    static String execute(String request) throws Exception {
        String key = stringField(request, "key");
        switch (stringField(request, "command")) {
            case "acquire":
                long waitMs = Long.parseLong(numberField(request, "waitMs"));
                InterProcessMutex lock = createLock(key, request.contains("\"mode\":\"shared\""));
                boolean isAcquired = ownerThread.submit(() -> lock.acquire(waitMs, TimeUnit.MILLISECONDS)).get();
                if (isAcquired) held.put(key, lock);
                return String.valueOf(isAcquired);
            case "release":
                ownerThread.submit(() -> { held.remove(key).release(); return null; }).get();
                return "null";
            case "appendName":
                runWorkers(request, () -> appendName(createLock(key, false), Path.of(stringField(request, "file"))));
                return "null";
            case "read":
                return String.valueOf(
                        runWorkers(request, () -> isTorn(createLock(key, true), Path.of(stringField(request, "file")))));
            default:
                throw new IllegalArgumentException(request);
        }
    }

    /** Creates a lock that is not acquired yet. It will belong to the thread that acquires it. */
    static InterProcessMutex createLock(String key, boolean isShared) {
        String path = "/shared/" + key;
        if (!usesReadWriteLock) return new InterProcessMutex(client, path);
        InterProcessReadWriteLock readWriteLock = new InterProcessReadWriteLock(client, path);
        return isShared ? readWriteLock.readLock() : readWriteLock.writeLock();
    }

    /** Runs the work repeatedly on concurrent workers, and counts how often it returned true. */
    static int runWorkers(String request, Callable<Boolean> work) throws Exception {
        int workers = Integer.parseInt(numberField(request, "workers"));
        int times = Integer.parseInt(numberField(request, "times"));
        Random random = new Random(Long.parseLong(System.getenv("LOCKED_CHILD_SEED")));
        List<Future<Integer>> results = new ArrayList<>();
        for (int worker = 0; worker < workers; worker++) {
            results.add(threads.submit(() -> {
                int count = 0;
                for (int i = 0; i < times; i++) {
                    if (work.call()) count++;
                    Thread.sleep(random.nextInt(5));
                }
                return count;
            }));
        }
        int count = 0;
        for (Future<Integer> worker : results) count += worker.get();
        return count;
    }

    static boolean appendName(InterProcessMutex lock, Path file) throws Exception {
        lock.acquire();
        String content = Files.readString(file);
        Thread.sleep(1);
        Files.writeString(file, content + NAME + "\n");
        lock.release();
        return true;
    }

    static boolean isTorn(InterProcessMutex lock, Path file) throws Exception {
        lock.acquire();
        String before = Files.readString(file);
        Thread.sleep(2);
        String after = Files.readString(file);
        lock.release();
        return !before.equals(after);
    }

    static String stringField(String json, String name) {
        return find(json, "\"" + name + "\":\"([^\"]*)\"");
    }

    static String numberField(String json, String name) {
        return find(json, "\"" + name + "\":(\\d+)");
    }

    static String find(String json, String pattern) {
        Matcher matcher = Pattern.compile(pattern).matcher(json);
        if (!matcher.find()) throw new IllegalArgumentException(json);
        return matcher.group(1);
    }

    static synchronized void send(String message) {
        System.out.println(message);
    }
}
