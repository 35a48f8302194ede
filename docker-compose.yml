# Backends for local experiments: `docker compose up --wait redis`. The tests start their own servers, and only use
# this file if a server program is not installed. Set a port variable to 0 to let Docker choose a free port. All
# services listen on the loopback interface only, and `docker compose down` discards their data.
services:
  redis:
    image: redis:7-alpine
    command: ['redis-server', '--save', '', '--appendonly', 'no', '--maxmemory-policy', 'noeviction']
    ports: ['127.0.0.1:${REDIS_PORT:-6379}:6379']
    healthcheck:
      test: ['CMD', 'redis-cli', 'ping']
      interval: 1s
      retries: 30

  postgres:
    image: postgres:16-alpine
    environment: { POSTGRES_USER: locked, POSTGRES_PASSWORD: locked, POSTGRES_DB: locked }
    ports: ['127.0.0.1:${POSTGRES_PORT:-5432}:5432']
    tmpfs: ['/var/lib/postgresql/data']
    healthcheck:
      test: ['CMD', 'pg_isready', '-U', 'locked', '-h', '127.0.0.1']
      interval: 1s
      retries: 60

  mariadb:
    image: mariadb:10.11
    environment:
      MARIADB_USER: locked
      MARIADB_PASSWORD: locked
      MARIADB_DATABASE: locked
      MARIADB_RANDOM_ROOT_PASSWORD: 'yes'
    ports: ['127.0.0.1:${MARIADB_PORT:-3306}:3306']
    tmpfs: ['/var/lib/mysql']
    volumes: ['./test/support/servers/mariadb-privileges.sql:/docker-entrypoint-initdb.d/privileges.sql:ro']
    healthcheck:
      test: ['CMD', 'healthcheck.sh', '--connect', '--innodb_initialized']
      interval: 1s
      retries: 60

  zookeeper:
    image: zookeeper:3.8
    environment: { ZOO_4LW_COMMANDS_WHITELIST: ruok }
    ports: ['127.0.0.1:${ZOOKEEPER_PORT:-2181}:2181']
    healthcheck:
      test: ['CMD-SHELL', 'echo ruok | nc -w 1 127.0.0.1 2181 | grep -q imok']
      interval: 1s
      retries: 60

  mongodb:
    # A replica set of one member, because transactions need one: mongodb://127.0.0.1/locked?directConnection=true
    image: mongo:8
    command: ['mongod', '--replSet', 'rs0']
    ports: ['127.0.0.1:${MONGODB_PORT:-27017}:27017']
    tmpfs: ['/data/db']
    healthcheck:
      # Also initiates the replica set.
      test:
        - CMD
        - mongosh
        - --quiet
        - --eval
        - |
          if (!db.hello().setName) rs.initiate({ _id: 'rs0', members: [{ _id: 0, host: '127.0.0.1:27017' }] });
          quit(db.hello().isWritablePrimary ? 0 : 1);
      interval: 1s
      retries: 60

  cassandra:
    image: cassandra:5.0
    environment: { MAX_HEAP_SIZE: 512M, HEAP_NEWSIZE: 128M }
    ports: ['127.0.0.1:${CASSANDRA_PORT:-9042}:9042']
    healthcheck:
      # Also creates the keyspace of cassandra://localhost/locked.
      test:
        - CMD
        - cqlsh
        - -e
        - "CREATE KEYSPACE IF NOT EXISTS locked WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}"
      interval: 5s
      retries: 60
