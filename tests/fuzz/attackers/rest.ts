/** Bodies of the REST API, whole or damaged. What its parser makes of them goes to the server. */
import assert from 'node:assert/strict';
import {
  BadRequest,
  Commands,
  readJsonCommands,
  readTarget,
} from '../../../server/http/rest/request.js';
import { damaged } from '../../helpers/damage.js';
import { encodeRequest } from '../../helpers/wire.js';
import type { Attacker, Means } from '../attackers.js';
import { send } from '../step.js';

/** Null for a body that is refused. Any other exception is a finding. */
function parsed(body: Buffer): Buffer | null {
  const commands = new Commands(() => {});
  try {
    readJsonCommands(body, true, commands);
  } catch (error) {
    if (error instanceof BadRequest) return null;
    throw error;
  }
  return Buffer.from(commands.resp.bytes.subarray(0, commands.resp.used));
}

export function restAttacker({ random, request, client }: Means): Attacker {
  const next = () => {
    const commands = Array.from({ length: 1 + random.int(3) }, request);
    const body = Buffer.from(JSON.stringify(commands, null, random.int(2)));
    const utf8 = commands.map((words) => encodeRequest(words.map((word) => Buffer.from(word))));
    assert.ok(parsed(body)?.equals(Buffer.concat(utf8)), `misread: ${body}`);
    const [words = []] = commands;
    const path = words.map((word) =>
      Buffer.from(word, 'latin1').toString('hex').replace(/../g, '%$&'),
    );
    assert.deepEqual(
      readTarget(`/${path.join('/')}/`).path,
      words.map((word) => Buffer.from(word, 'latin1').toString('latin1')),
    );
    const spoilt = damaged(random, body);
    const resp = parsed(spoilt);
    if (resp === null) return [];
    assert.doesNotThrow(() => JSON.parse(spoilt.toString('latin1')), `accepted: ${spoilt}`);
    return [send(client(), resp.toString('latin1'))];
  };
  return { next };
}
