// The page's interface to the WebAssembly engine, which runs in a worker. Each request returns a promise.

const byId = (id) => document.getElementById(id);

/** Creates an element with the given properties and children. Strings become text nodes, never HTML. */
function element(name, properties, ...children) {
  const created = Object.assign(document.createElement(name), properties);
  created.append(...children);
  return created;
}

/** Decodes the base64 data that scripts/build/page has embedded in the element with this id. */
function embedded(id) {
  const binary = atob(byId(id).text);
  const bytes = new Uint8Array(binary.length);
  for (let index = 0; index < binary.length; index++) bytes[index] = binary.charCodeAt(index);
  return bytes;
}

const gunzipped = (id) => new Response(new Response(embedded(id)).body.pipeThrough(new DecompressionStream("gzip")));
const workerUrl = URL.createObjectURL(new Blob([byId("worker").text], { type: "text/javascript" }));

const compiledEngine = gunzipped("engine").arrayBuffer().then(WebAssembly.compile);

/** A worker that runs the engine on one set of files. Responses arrive in the order of the requests. */
class Engine {
  #worker = new Worker(workerUrl);
  #pending = [];
  #started;

  constructor(files, onProgress) {
    this.#started = compiledEngine.then((module) => this.#worker.postMessage({ module, files }));
    this.#worker.onmessage = ({ data }) => data.progress ? onProgress?.(data.progress) : this.#pending.shift()?.(data);
    this.#worker.onerror = ({ message }) => showError(`The analyzer failed to start (${message}). Use the galera-rca command instead.`);
  }

  async request(name, details) {
    await this.#started;
    // Truncated text can end in a lone surrogate, which the engine's JSON parser rejects. Re-encoding replaces it.
    if (details.text) details.text = new TextDecoder().decode(new TextEncoder().encode(details.text));
    this.#worker.postMessage({ [name]: details });
    const response = await new Promise((resolve) => this.#pending.push(resolve));
    if ("Err" in response) throw new Error(response.Err);
    return response.Ok;
  }

  /** Terminates the worker and frees its memory. Pending requests never resolve. */
  stop() {
    this.#worker.onmessage = null;
    this.#worker.terminate();
  }
}
