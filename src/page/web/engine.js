// The engine as the page sees it: questions in, promises out.

const byId = (id) => document.getElementById(id);

/** A new element with these properties and children; strings stay text. */
function element(name, properties, ...children) {
  const made = Object.assign(document.createElement(name), properties);
  made.append(...children);
  return made;
}

/** The bytes that scripts/page has put into an element: six for seven digits, which are ASCII from 10 on but 13 and 60. */
function embedded(id) {
  const text = new TextEncoder().encode(byId(id).text);
  const bytes = new DataView(new ArrayBuffer(text.length / 7 * 6));
  for (let word = 0; word < text.length / 7; word++) {
    let value = 0;
    for (let at = word * 7; at < word * 7 + 7; at++) value = value * 116 + text[at] - 10 - (text[at] > 13) - (text[at] > 60);
    bytes.setUint32(word * 6, value, true);
    bytes.setUint16(word * 6 + 4, value / 2 ** 32, true);
  }
  return new Uint8Array(bytes.buffer, 0, Number(byId(id).dataset.bytes));
}

const gunzipped = (id) => new Response(new Response(embedded(id)).body.pipeThrough(new DecompressionStream("gzip")));
const workerAddress = URL.createObjectURL(new Blob([byId("worker").text], { type: "text/javascript" }));

async function compile() {
  const worker = new Worker(workerAddress);
  const unpacked = new Promise((onmessage, onerror) => Object.assign(worker, { onmessage, onerror }));
  worker.postMessage({ module: await WebAssembly.compile(await gunzipped("unpack").arrayBuffer()), input: embedded("engine") });
  const bytes = await new Blob((await unpacked).data).arrayBuffer();
  worker.terminate();
  return WebAssembly.compile(bytes);
}
const compiled = compile();

/** One worker with one set of files. */
class Engine {
  #worker = new Worker(workerAddress);
  #waiting = [];
  #started;

  constructor(files, onProgress) {
    this.#started = compiled.then((module) => this.#worker.postMessage({ module, files }));
    this.#worker.onmessage = ({ data }) => data.progress ? onProgress?.(data.progress) : this.#waiting.shift()?.(data);
    this.#worker.onerror = ({ message }) => complain(`The engine did not start (${message}). Use the program galera-rca.`);
  }

  async ask(name, details) {
    await this.#started;
    // Half a character, as a cut text may end with, is no JSON for the engine.
    if (details.text) details.text = new TextDecoder().decode(new TextEncoder().encode(details.text));
    this.#worker.postMessage({ [name]: details });
    const answer = await new Promise((resolve) => this.#waiting.push(resolve));
    if ("Err" in answer) throw new Error(answer.Err);
    return answer.Ok;
  }

  /** Frees its memory. Open questions get no answer. */
  stop() {
    this.#worker.onmessage = null;
    this.#worker.terminate();
  }
}
