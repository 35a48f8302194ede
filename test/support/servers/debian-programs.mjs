import { findRabbitMqServer, findZookeeperClassPath } from './installations.mjs';

const ARCHITECTURE = { x64: 'x86_64-linux-gnu', arm64: 'aarch64-linux-gnu' }[process.arch] ?? process.arch;
const DEBIAN_ARCHITECTURE = process.arch === 'x64' ? 'amd64' : process.arch;

export const LIBFAKETIME = `/usr/lib/${ARCHITECTURE}/faketime/libfaketime.so.1`;
export const LIBC = `/lib/${ARCHITECTURE}/libc.so.6`;

/** Where to find each program that Debian packages. `ProgramDefinition` describes the fields. */
export const PROGRAMS = {
  redis: { program: 'redis-server', packages: ['redis-server'] },
  postgres: { program: 'postgres', packages: ['postgresql'], folders: ['/usr/lib/postgresql/*/bin'] },
  mariadb: { program: 'mariadbd', packages: ['mariadb-server-core', 'mariadb-client-core'], folders: ['/usr/sbin'] },
  zookeeper: { program: 'java', packages: ['zookeeper', 'default-jre-headless'], findServer: findZookeeperClassPath },
  pgbouncer: { program: 'pgbouncer', packages: ['pgbouncer'], folders: ['/usr/sbin'] },
  pgpool: { program: 'pgpool', packages: ['pgpool2'], folders: ['/usr/sbin'] },
  twemproxy: { program: 'nutcracker', packages: ['nutcracker'], folders: ['/usr/sbin'] },
  rabbitmq: { program: 'epmd', packages: ['rabbitmq-server'], findServer: findRabbitMqServer },
  nats: { program: 'nats-server', packages: ['nats-server'], folders: ['/usr/sbin'] },
  mosquitto: { program: 'mosquitto', packages: ['mosquitto'], folders: ['/usr/sbin'] },
  faketime: { program: 'faketime', packages: ['faketime'], files: [LIBFAKETIME] },
  gcc: { program: 'gcc', packages: ['gcc', 'libc6-dev'], files: ['/usr/include/dlfcn.h'] },
  java: { program: 'java', packages: ['default-jre-headless'] },
  /** For Cassandra 5.0, which installs a security manager. Java 25 does not allow that. */
  'java-17': {
    program: `/usr/lib/jvm/java-17-openjdk-${DEBIAN_ARCHITECTURE}/bin/java`,
    packages: ['openjdk-17-jre-headless'],
  },
  maven: { program: 'mvn', packages: ['maven'] },
  python: { program: 'python3', packages: ['python3'] },
  chromium: { program: 'chromium', packages: ['chromium'] },
  promtool: { program: 'promtool', packages: ['prometheus'] },
  curator: {
    program: 'javac',
    packages: ['default-jdk-headless', 'libcurator-recipes-java', 'libslf4j-java'],
    files: ['/usr/share/java/curator-recipes.jar', '/usr/share/java/slf4j-nop.jar'],
  },
};
