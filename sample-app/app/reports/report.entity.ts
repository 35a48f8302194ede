import { Column, Entity, PrimaryGeneratedColumn } from 'typeorm';

/** How a job sees to it that it runs once for each tick. */
export type Way = 'unlocked' | 'lockRunDelete' | 'once';

/** One run of a job. Nothing is unique here: a tick that is done twice is to be seen. */
@Entity('scheduled_reports')
export class Report {
  @PrimaryGeneratedColumn()
  id!: number;

  @Column('varchar', { length: 16 })
  way!: Way;

  /** When it was due, in ms since 1970. */
  @Column('bigint')
  tick!: number;
}
