import { Column, Entity, PrimaryGeneratedColumn } from 'typeorm';

/** The three implementations of the job that the demo compares. Only `once` runs exactly once per tick. */
export type Variant = 'unlocked' | 'lockRunDelete' | 'once';

/** One run of a job. `tick` has no unique constraint, so that the demo can count duplicate runs. */
@Entity('scheduled_reports')
export class Report {
  @PrimaryGeneratedColumn()
  id!: number;

  /** The job variant that wrote this report. */
  @Column('varchar', { length: 16 })
  way!: Variant;

  /** The scheduled time of the run, in ms since the Unix epoch. */
  @Column('bigint')
  tick!: number;
}
