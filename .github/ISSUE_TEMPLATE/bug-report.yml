name: Bug report
description: Report behaviour that differs from the manual.
labels: [bug]
body:
  - type: markdown
    attributes:
      value: >-
        Report a vulnerability privately, as `SECURITY.md` describes. That includes two live leases on one exclusive
        lock, and a stale write that passes the fencing check.
  - type: textarea
    id: behaviour
    attributes:
      label: What happened, and what did you expect?
    validations:
      required: true
  - type: textarea
    id: reproduction
    attributes:
      label: How can we reproduce it?
      description: Include the options of `LockModule` without credentials, the locked method and the number of processes.
    validations:
      required: true
  - type: textarea
    id: versions
    attributes:
      label: Versions
      description: The output of `node --version` and `npm ls nestjs-locked @nestjs/core <your driver> <your ORM>`.
      render: text
    validations:
      required: true
  - type: input
    id: backend
    attributes:
      label: Backend
      description: The server and its version, and any proxy, cluster or replicas.
      placeholder: PostgreSQL 17 behind PgBouncer
    validations:
      required: true
  - type: textarea
    id: logs
    attributes:
      label: Errors and warnings
      description: Include the error's `code` and `cause`, and any warnings at startup. Stack traces contain lock keys, so remove personal data.
      render: text
