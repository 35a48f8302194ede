import java.net.URI;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.retry.RetryOneTime;

/** Runs the workers with Apache Curator's InterProcessMutex. The argument is the URL of the server. */
public class CuratorWorkers {
    public static void main(String[] args) throws Exception {
        String server = URI.create(args[0]).getAuthority();
        CuratorFramework client = CuratorFrameworkFactory.newClient(server, 10_000, 5_000, new RetryOneTime(100));
        client.start();
        client.blockUntilConnected();
        Workers.serve((kind, key) -> new Workers.Lock() {
            final InterProcessMutex mutex = new InterProcessMutex(client, "/curator/" + key);

            public void acquire() throws Exception {
                mutex.acquire();
            }

            public void release() throws Exception {
                mutex.release();
            }
        });
    }
}
