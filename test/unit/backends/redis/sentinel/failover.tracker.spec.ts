import { parseAnnouncement } from '../../../../../lib/backends/redis/sentinel/announcement.js';
import { FailoverTracker } from '../../../../../lib/backends/redis/sentinel/failover.tracker.js';
import { FakeClock } from '../../../../../lib/testing/fakes/fake-clock.js';

type Message = readonly [sentinel: string, channel: string, text: string];

const elected = (sentinel: string, master: string): Message => [
  sentinel,
  '+elected-leader',
  `master locks ${master} 6379`,
];
const switched = (sentinel: string, from: string, to: string): Message => [
  sentinel,
  '+switch-master',
  `locks ${from} 6379 ${to} 6379`,
];
const promoted = (sentinel: string, from: string, to: string): Message => [
  sentinel,
  '+promoted-slave',
  `slave ${to}:6379 ${to} 6379 @ locks ${from} 6379`,
];
const aborted = (sentinel: string, reason: string): Message => [
  sentinel,
  `-failover-abort-${reason}`,
  'master locks a 6379',
];
const ofOtherMaster = ([sentinel, channel, text]: Message): Message => [
  sentinel,
  channel,
  text.replace('locks', 'cache'),
];

describe('FailoverTracker', () => {
  let clock: FakeClock;
  let tracker: FailoverTracker;
  let events: string[];

  beforeEach(() => {
    clock = new FakeClock();
    events = [];
    tracker = new FailoverTracker(clock, {
      onPauseExpired: () => events.push('reconnect'),
      onStateChanged: () => events.push(describeState()),
    });
  });

  function describeState(): string {
    const { state } = tracker;
    return state.kind === 'switched' ? `only ${state.master.host}` : state.kind;
  }

  function receive(...messages: Message[]): void {
    for (const [sentinel, channel, text] of messages) {
      const announcement = parseAnnouncement('locks', channel, text);
      if (announcement) tracker.handle(sentinel, announcement);
    }
  }

  it.each<[string, Message[], string[]]>([
    ['pauses from the election to the switch', [elected('s1', 'a'), switched('s2', 'a', 'b')], ['paused', 'only b']],
    ['resumes at the promotion', [elected('s1', 'a'), promoted('s1', 'a', 'b')], ['paused', 'only b']],
    ['follows a switch without an election', [switched('s1', 'a', 'b')], ['only b']],
    [
      'follows two switches without an election',
      [switched('s1', 'a', 'b'), switched('s1', 'b', 'a')],
      ['only b', 'only a'],
    ],
    [
      'ignores a repeated switch',
      [promoted('s1', 'a', 'b'), switched('s2', 'a', 'b'), switched('s1', 'a', 'b')],
      ['only b'],
    ],
    [
      "does not let a late switch end the next failover's pause",
      [switched('s1', 'a', 'b'), elected('s2', 'b'), switched('s3', 'a', 'b')],
      ['only b', 'paused'],
    ],
    [
      'ignores a late switch that it sees for the first time',
      [elected('s2', 'b'), switched('s3', 'a', 'b')],
      ['paused'],
    ],
    [
      'follows a switch to the same master again, after it has missed the switch back',
      [switched('s1', 'a', 'b'), elected('s1', 'a'), switched('s1', 'a', 'b')],
      ['only b', 'paused', 'only b'],
    ],
    [
      'resumes if the leader finds no replica',
      [elected('s1', 'a'), aborted('s1', 'no-good-slave')],
      ['paused', 'steady'],
    ],
    ['resumes if the promotion times out', [elected('s1', 'a'), aborted('s1', 'slave-timeout')], ['paused', 'steady']],
    ['stays paused if a rival loses the election', [elected('s1', 'a'), aborted('s2', 'not-elected')], ['paused']],
    ['stays paused if an earlier leader gives up', [elected('s1', 'a'), aborted('s2', 'slave-timeout')], ['paused']],
    ['ignores an abort after a switch', [switched('s1', 'a', 'b'), aborted('s1', 'slave-timeout')], ['only b']],
    [
      'ignores other masters',
      [
        elected('s1', 'a'),
        ...[elected('s1', 'a'), promoted('s1', 'a', 'b'), switched('s1', 'a', 'b'), aborted('s1', 'slave-timeout')].map(
          ofOtherMaster,
        ),
      ],
      ['paused'],
    ],
  ])('%s', (_title, messages, expected) => {
    receive(...messages);
    expect(events).toEqual(expected);
  });

  it('ends a pause after 3 s, reconnects before it resumes, and still follows the late switch', async () => {
    receive(elected('s1', 'a'));
    await clock.advance(2_999);
    expect(events).toEqual(['paused']);
    await clock.advance(1);
    receive(switched('s1', 'a', 'b'));
    expect(events).toEqual(['paused', 'reconnect', 'steady', 'only b']);
  });

  it('allows only the new master until the old one has been demoted', async () => {
    receive(elected('s1', 'a'), switched('s1', 'a', 'b'));
    await clock.advance(14_999);
    expect(events).toEqual(['paused', 'only b']);
    await clock.advance(1);
    expect(events).toEqual(['paused', 'only b', 'steady']);
  });

  it('leaves no timer when it is closed', () => {
    receive(elected('s1', 'a'));
    tracker.close();
    expect(clock.pendingTimers).toBe(0);
  });
});
