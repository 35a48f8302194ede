// Runs workers that acquire the locks of a Java library. Reads one workload per line from stdin, and prints its grants
// as one line. java-client.ts starts it.
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;

public class Workers {
    interface Lock {
        void acquire() throws Exception;

        void release() throws Exception;
    }

    interface Library {
        Lock createLock(String kind, String key);
    }

    /** The negative control, which must fail the check of mutual exclusion. */
    static final Library NO_LOCK = (kind, key) -> new Lock() {
        public void acquire() {}

        public void release() {}
    };

    record Grant(int worker, double requested, double granted, double released) {}

    /** A line of stdin. */
    record Workload(String kind, String key, int workers, boolean ownKeys, long holdMs, double startAt, double ms) {
        static Workload parse(String[] fields) {
            return new Workload(fields[0], fields[1], Integer.parseInt(fields[2]), Boolean.parseBoolean(fields[3]),
                Long.parseLong(fields[4]), Double.parseDouble(fields[5]), Double.parseDouble(fields[6]));
        }
    }

    static void serve(Library library) throws Exception {
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        System.out.println("[]");
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            Workload workload = Workload.parse(line.split(" "));
            List<Grant> grants = run(workload.kind.equals("no-lock") ? NO_LOCK : library, workload);
            System.out.println(grants.stream()
                .map((g) -> "[" + g.worker + "," + g.requested + "," + g.granted + "," + g.released + "]")
                .collect(Collectors.joining(",", "[", "]")));
        }
        System.exit(0);
    }

    static List<Grant> run(Library library, Workload workload) throws Exception {
        List<Thread> threads = new ArrayList<>();
        List<List<Grant>> logs = new ArrayList<>();
        for (int i = 0; i < workload.workers; i++) {
            int worker = i;
            List<Grant> log = new ArrayList<>();
            logs.add(log);
            Lock lock = library.createLock(workload.kind, workload.key + (workload.ownKeys ? i : ""));
            Thread thread = new Thread(() -> {
                try {
                    Thread.sleep(Math.max(0, (long) Math.ceil(workload.startAt - now())));
                    for (double requested = now(); requested < workload.startAt + workload.ms; requested = now()) {
                        lock.acquire();
                        double granted = now();
                        if (workload.holdMs > 0) Thread.sleep(workload.holdMs);
                        double released = now();
                        lock.release();
                        log.add(new Grant(worker, requested, granted, released));
                    }
                } catch (Exception error) {
                    error.printStackTrace();
                    System.exit(1);
                }
            });
            threads.add(thread);
            thread.start();
        }
        for (Thread thread : threads) thread.join();
        return logs.stream().flatMap(List::stream).toList();
    }

    /** CLOCK_MONOTONIC in ms. */
    static double now() {
        return System.nanoTime() / 1e6;
    }
}
