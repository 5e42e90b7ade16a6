// Converts dropped, chosen and pasted files to `[path, Blob]` pairs.

/** Recursively lists the files of a FileSystemEntry. */
async function filesFromEntry(entry) {
  const call = (object, method) => new Promise((resolve, reject) => object[method](resolve, reject));
  if (entry.isFile) return [[entry.fullPath.slice(1), await call(entry, "file")]];
  const reader = entry.createReader(), children = [];
  for (let batch; (batch = await call(reader, "readEntries")).length;) children.push(...batch);
  return (await Promise.all(children.map(filesFromEntry))).flat();
}

/** Recursively lists the files of a FileSystemHandle. Chromium lists no entries for pages opened from file: URLs. */
async function filesFromHandle(handle, path = handle.name) {
  if (handle.kind === "file") return [[path, await handle.getFile()]];
  const children = [];
  for await (const [name, child] of handle) children.push(filesFromHandle(child, `${path}/${name}`));
  return (await Promise.all(children)).flat();
}

/** Returns one list of pairs for each dropped file or directory. */
function droppedFiles(transfer) {
  return Promise.all([...transfer.items].filter((item) => item.kind === "file").map((item) => {
    const entry = item.webkitGetAsEntry(), file = item.getAsFile();
    const throwUnreadable = () => { throw new Error("The browser could not read the whole folder. Use “Choose a folder”, or drop an archive of it."); };
    if (!entry?.isDirectory) return [[file.name, file]];
    const handle = location.protocol === "file:" && item.getAsFileSystemHandle?.();
    return (handle ? handle.then(filesFromHandle) : filesFromEntry(entry)).catch(throwUnreadable);
  }));
}

/** Returns one list of pairs for each file or directory selected in a file input. */
function chosenFiles(input) {
  const pairs = [...input.files].map((file) => [file.webkitRelativePath || file.name, file]);
  return input.webkitdirectory ? [pairs] : pairs.map((pair) => [pair]);
}

/** The input files by path, and the top-level paths that would be the command-line arguments. */
class InputFiles {
  files = new Map();
  paths = [];

  /** Returns these inputs together with groups of pairs. */
  with(groups) {
    const inputs = Object.assign(new InputFiles(), { files: new Map(this.files), paths: [...this.paths] });
    groups.forEach((pairs) => inputs.#add(pairs));
    return inputs;
  }

  /** Returns these inputs without one top-level path. */
  without(removed) {
    const files = new Map([...this.files].filter(([path]) => path !== removed && !path.startsWith(`${removed}/`)));
    return Object.assign(new InputFiles(), { files, paths: this.paths.filter((path) => path !== removed) });
  }

  /** Adds one file or directory. Logs of different nodes may share a name, so a duplicate gets its own directory. */
  #add(pairs) {
    if (!pairs.length) return;
    const top = pairs[0][0].split("/")[0];
    const isTaken = (name) => name === "-" || this.paths.some((path) => path.split("/")[0] === name);
    let number = 2;
    while (isTaken(`log-${number}`)) number++;
    const directory = isTaken(top) ? `log-${number}/` : "";
    this.paths.push(directory + top);
    for (const [path, blob] of pairs) this.files.set(directory + path, blob);
  }
}
