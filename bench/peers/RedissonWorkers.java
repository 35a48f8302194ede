import java.util.concurrent.TimeUnit;
import org.redisson.Redisson;
import org.redisson.api.RFencedLock;
import org.redisson.api.RLock;
import org.redisson.api.RedissonClient;
import org.redisson.config.Config;

/** Runs the workers with Redisson's RLock or RFencedLock. The argument is the URL of the server. */
public class RedissonWorkers {
    /** With a fixed lease, Redisson does not schedule a renewal for each lock. */
    static final long LEASE_SECONDS = 10;

    public static void main(String[] args) throws Exception {
        Config config = new Config();
        // The server has no replicas to wait for.
        config.setCheckLockSyncedSlaves(false);
        // Sends the hash of each script instead of its text.
        config.setUseScriptCache(true);
        // Two threads per core. The default of 32 is meant for larger machines.
        config.setNettyThreads(0);
        config.useSingleServer().setAddress(args[0]);
        RedissonClient client = Redisson.create(config);
        Workers.serve((kind, key) -> new Workers.Lock() {
            final RLock lock = kind.equals("RFencedLock") ? client.getFencedLock(key) : client.getLock(key);

            public void acquire() {
                if (lock instanceof RFencedLock fenced) fenced.lockAndGetToken(LEASE_SECONDS, TimeUnit.SECONDS);
                else lock.lock(LEASE_SECONDS, TimeUnit.SECONDS);
            }

            public void release() {
                lock.unlock();
            }
        });
    }
}
