"""The page in Chromium, held against the program. Each test also fails on any request and on any error of a script."""

import functools
import gzip
import http.server
import itertools
import json
import lzma
import random
import re
import shutil
import subprocess
import tempfile
import threading
import unittest
from pathlib import Path
from urllib.parse import quote

from driver import DESKTOP, PAGE, PHONE, PROGRAM, ROOT, SAMPLES, THREE_LOGS, Tab, chromium, expect

DECIDING = "unable to get local issuer certificate"
UNSAFE = "[ERROR] WSREP: It may not be safe to bootstrap the cluster from this node."
NODE1 = THREE_LOGS[0].read_bytes()


def zstd(data):
    return subprocess.run(["zstd"], input=data, capture_output=True, check=True).stdout


def filler(count):
    return b"".join(b"2026-11-24  9:%02d:%02d 0 [Note] filler %d.\n" % (n // 6000, n // 100 % 60, n) for n in range(count))


class Page(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.browser = cls.enterClassContext(chromium())

    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def tab(self, *arguments, **options):
        tab = Tab(self.browser, *arguments, **options)
        self.addCleanup(self.close, tab)
        return tab

    def close(self, tab):
        tab.context.close()
        # A blob is memory of the page: the script of its worker.
        self.assertEqual([url.split("#")[0] for url in tab.requests if not url.startswith("blob:")], [tab.address])
        self.assertEqual(tab.errors, [])

    def write(self, name, data):
        path = self.folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(data)
        return path

    def same_as_program(self, tab, paths, ending="json", redact=False):
        out = self.folder / f"expected.{ending}"
        out.unlink(missing_ok=True)
        words = ["report", f"--redact={'on' if redact else 'off'}", "-o", out, *(path.name for path in paths)]
        subprocess.run([PROGRAM, *words], cwd=paths[0].parent, env={"HOME": self.folder}, capture_output=True)
        found = tab.download(ending, redact)
        for pair in itertools.zip_longest(found.split(b"\n"), out.read_bytes().split(b"\n")):
            self.assertEqual(*pair)
        return found

    def test_three_logs_give_the_cause_and_the_reports_of_the_program(self):
        tab = self.tab()
        tab.judge(*THREE_LOGS)
        expect(tab("#diagnosis-1 .source")).to_contain_text("tls-peer-certificate-untrusted")
        expect(tab(".facts")).to_contain_text("node3")
        expect(tab(".next button")).to_have_text("Copy")
        for ending in ["html", "md", "json"]:
            self.assertNotIn(b"prod_galera", self.same_as_program(tab, THREE_LOGS, ending, redact=True))

    def test_every_sample_gives_the_document_of_the_program(self):
        tab, samples = self.tab(), sorted({log.parent for log in SAMPLES.rglob("*.log")})
        self.assertGreater(len(samples), 20)
        for sample in samples:
            with self.subTest(sample.name):
                tab.judge(sample)
                self.same_as_program(tab, [sample])

    def test_archives_with_state_and_option_files(self):
        for number, log in enumerate(THREE_LOGS):
            state = b"# GALERA saved state\nversion: 2.1\nuuid: ab4561a0-e7d9-11f1-b1f2-4f1a549f113b\nseqno: %d\n" % number
            self.write(f"all/{log.stem}/var/log/mysql/error.log", log.read_bytes())
            self.write(f"all/{log.stem}/var/lib/mysql/grastate.dat", state)
        self.write("all/node3/etc/mysql/my.cnf", (ROOT / "tests/check/node3.cnf").read_bytes())
        forms = ["tar", "gztar", "xztar", "zip"]
        archives = [Path(shutil.make_archive(self.folder / "support", form, self.folder, "all")) for form in forms]
        tab = self.tab()
        for path in [*archives, self.write("support.tar.zst", zstd(archives[0].read_bytes())), self.folder / "all"]:
            with self.subTest(path.name):
                tab.judge(path)
                inputs = json.loads(self.same_as_program(tab, [path]))["inputs"]
                self.assertEqual({Path(one["name"]).name for one in inputs}, {"error.log", "grastate.dat", "my.cnf"})
                tab("#walk").click()
                expect(tab.selected()).to_contain_text(DECIDING)
                tab.press("Escape")
        self.same_as_program(tab, [path], redact=True)

    def test_compressed_logs_in_parts_cut_and_damaged(self):
        tab, skippable = self.tab(), b"\x50\x2a\x4d\x18\x01\0\0\0x"
        for pack in [gzip.compress, lzma.compress, lambda data: skippable + zstd(data)]:
            parts = self.write("parts.log", pack(NODE1[:5000]) + pack(b"") + pack(NODE1[5000:]))
            tab.judge(parts)
            self.same_as_program(tab, [parts])
            # Of xz the chunk in which it is cut is lost, so there are several.
            packed = pack(NODE1 + random.Random(1).randbytes(150_000).hex("\n", 50).encode())
            for data, words in [(packed[:-200], "ends early"), (packed[:-2] + b"??", "is damaged")]:
                tab.judge(self.write("node1.log", data))
                expect(tab("#trouble")).to_contain_text(words)
                expect(tab("#report")).to_contain_text(DECIDING)

    def test_what_is_no_log_is_told_and_is_not_healthy(self):
        tab = self.tab()
        tab.judge(self.write("empty.log", b""), self.write("shot.png", b"\x89PNG\0"), self.write("-", b"hello\n"))
        for words in ["is empty", "is a picture", "no line looks like a database log"]:
            expect(tab("#trouble")).to_contain_text(words)
        expect(tab(".verdict")).to_have_text("unknown")

    def test_logs_of_one_name_are_added_one_by_one(self):
        tab = self.tab()
        for count, log in enumerate(THREE_LOGS, 1):
            tab("#files").set_input_files(self.write(f"{count}/error.log", log.read_bytes()))
            expect(tab("#logs + table tbody tr")).to_have_count(count)
        expect(tab(".facts")).to_contain_text("node3")

    def test_served_it_asks_for_nothing_and_its_policy_lets_nothing_out(self):
        asked = []

        class Handler(http.server.SimpleHTTPRequestHandler):
            def log_message(self, *_):
                asked.append(self.path)

        handler = functools.partial(Handler, directory=PAGE.parent)
        server = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), handler))
        threading.Thread(target=server.serve_forever).start()
        self.addCleanup(server.shutdown)
        tab = self.tab(address=f"http://127.0.0.1:{server.server_port}/{PAGE.name}")
        tab.judge(THREE_LOGS[0].parent)
        self.assertEqual(tab.errors, [])
        for place in [tab.page, tab.page.workers[-1]]:
            self.assertEqual(place.evaluate("(url) => fetch(url).then(() => 'sent', () => 'refused')", tab.address), "refused")
        self.assertEqual(asked, [f"/{PAGE.name}"])
        tab.context.close()
        tab.errors = [error for error in tab.errors if "Content Security Policy" not in error]

    def test_a_proof_a_bar_and_a_moment_lead_into_the_logs(self):
        tab = self.tab("#example")
        tab("#report .proof mark").first.click()
        expect(tab.selected().locator("mark")).to_contain_text(DECIDING)
        tab.selected().click()
        expect(tab("#meant .source").first).to_contain_text("tls-peer-certificate-untrusted")
        tab.page.go_back()
        bar = tab(".lane[data-node=node2] .synced").first
        bar.click()
        expect(tab(".leads h3")).to_have_text("node2")
        tab.selected()
        self.assertIn(tab("#moment").text_content(), bar.text_content())
        tab("#back").click()
        tick = tab(".axis text:not(.day, .cut-length)").nth(1)
        clock = tick.text_content()
        before = tab("#moment").text_content()
        tick.click()
        expect(tab("#moment")).not_to_have_text(before)
        self.assertEqual(tab("#moment").text_content()[11:15], clock[:4])

    def test_a_wrong_clock_is_corrected_and_filters_hold(self):
        ahead = self.write("node2.log", THREE_LOGS[1].read_bytes().replace(b"-24  7:", b"-24  9:"))
        tab = self.tab()
        tab.judge(THREE_LOGS[0], ahead, THREE_LOGS[2])
        tab("#walk").click()
        tab.selected()
        moment = tab("#moment").text_content()
        expect(tab(".pane .problem:not(:empty)").first).to_have_text("clock corrected")
        for node in ["node1", "node2"]:
            expect(tab(f"[aria-label='Log of {node}'] .same").first).to_be_in_viewport()
        tab("#named").check()
        for kind in ["-", "."]:
            expect(tab(f".lines abbr[title*='{kind}']").first).to_have_text(re.compile(r"node\d"))
        tab("#shown input").last.uncheck()
        expect(tab(".pane:visible")).to_have_count(2)
        tab("#limit").check()
        for limit in ["#since", "#until"]:
            tab(limit).fill(moment.replace(" ", "T"))
        expect(tab(".pane:visible [role=option]:not(.same)")).to_have_count(0)
        expect(tab.selected()).to_contain_text(DECIDING)

    def test_the_keyboard_walks_through_a_long_log_in_any_wrapping(self):
        text = NODE1 + filler(20_000)
        wrapped = b"".join(b"Nov 24 07:48:00 node1 mariadbd[7]: " + line for line in text.splitlines(True))
        tab = self.tab()
        for data in [text, gzip.compress(text), wrapped, NODE1 + b"x" * (2 << 20) + b"\n" + filler(20_000)]:
            tab.judge(self.write("node1.log", data))
            tab("#report .proof code:has(mark)").first.press("Enter")
            expect(tab.selected()).to_contain_text(DECIDING)
            tab.press("End")
            for page in range(13):
                expect(tab.selected()).to_contain_text(f"filler {19_999 - 15 * page}.")
                tab.press("PageUp")
            tab.press("n")
            expect(tab("#which")).to_contain_text("Proof 2 of")
            tab.press("Enter")
            expect(tab("#meaning")).to_be_visible()
            tab.press("Escape", "Escape")
            expect(tab("#report code:focus")).to_be_visible()

    def test_a_long_file_is_read_whole_by_browsers_that_can_wait_and_by_others(self):
        log = self.write("node1.log", filler(300_000) + NODE1)
        older = self.write("older.html", PAGE.read_bytes().replace(b'"Suspending" in WebAssembly', b"false"))
        for page, waits in (PAGE, True), (older, False):
            tab = self.tab(address=page.as_uri())
            tab.judge(log)
            self.assertEqual(tab.page.workers[-1].evaluate("CAN_WAIT"), waits)
            self.same_as_program(tab, [log])
            tab("#report .proof code:has(mark)").first.press("Enter")
            expect(tab.selected()).to_contain_text(DECIDING)

    def test_a_long_file_that_is_cut_while_it_is_read_is_not_judged_as_whole(self):
        log = self.write("node1.log", NODE1 * 6000)
        tab = self.tab()
        tab.page.expose_function("cut", lambda: log.write_bytes(b"") and None)
        tab.page.evaluate("void new MutationObserver(() => byId('bar').value > 0.04 && cut()).observe(byId('bar'), { attributes: true })")
        tab.drop(log)
        expect(tab("#trouble")).to_contain_text("cannot be read")

    def test_links_wait_for_their_logs(self):
        tab = self.tab("#incident-1")
        expect(tab("#awaited")).to_be_visible()
        tab.judge(*THREE_LOGS)
        expect(tab("#incident-1")).to_be_in_viewport()
        tab = self.tab("#log&input=node2.log&line=40")
        tab.judge(*THREE_LOGS)
        expect(tab(".leads .where")).to_have_text("node2.log:40")
        tab.page.evaluate("location.hash = 'log&input=other.log&line=1'")
        expect(tab("#trouble")).to_contain_text("other.log:1 is no line")

    def test_a_message_is_explained_and_a_pasted_log_is_judged(self):
        tab = self.tab(f"#explain={quote(UNSAFE)}&site")
        expect(tab("#answer a").first).to_have_attribute("href", re.compile(r"^rules/.*bootstrap.*\.html"))
        tab("#pasted").fill(NODE1.decode())
        tab("#take").click()
        expect(tab("#diagnosis-1")).to_contain_text(DECIDING)

    def test_stop_ends_the_worker(self):
        tab = self.tab()
        tab.page.evaluate("compiled.then(() => null)")
        # Some dozen gigabytes of text.
        with tab.page.expect_worker() as worker:
            tab.drop(self.write("node1.log.zst", zstd(NODE1 * 500) * 3000))
        expect(tab("#read")).to_have_text(re.compile(r"^(?!0\.0).* MB of "))
        with worker.value.expect_event("close"):
            tab("#stop").click()
        tab.judge(*THREE_LOGS)

    def test_log_text_and_file_names_stay_text(self):
        evil = "<img src=x>\"'\x1b[2J\u202e"
        text = NODE1.decode().replace(DECIDING, f"{DECIDING} </code>{evil}").replace("node2", "<img>")
        tab = self.tab()
        tab.judge(self.write(f"{evil}.log", text.encode()), self.write(f"{evil}.err", b""))
        tab("#walk").click()
        tab("#named").check()
        tab.selected().click()
        expect(tab("#meant")).to_contain_text("<img src=x>")
        expect(tab("img")).to_have_count(0)
        self.assertNotRegex(tab("body").inner_text(), "[\x1b\u202e]")

    def test_each_screen_fits_can_be_read_and_names_its_controls(self):
        contrast = "() => {" + (ROOT / "tests/page/contrast.js").read_text() + "}"
        for viewport, scheme in [(DESKTOP, "light"), (PHONE, "dark")]:
            tab = self.tab(viewport=viewport, color_scheme=scheme)
            for button, sign in [("#pasted", "#try"), ("#try", "#walk"), ("#walk", "#panes"), ("[aria-selected=true]", "#meant")]:
                tab(button).click()
                tab(sign).wait_for()
                self.assertEqual(tab.page.evaluate(contrast)["weak"], [])
                self.assertLessEqual(tab.page.evaluate("document.documentElement.scrollWidth"), viewport["width"])
                self.assertNotRegex(tab("body").aria_snapshot(), r'- (button|checkbox|textbox|listbox|dialog)(?! ")')


unittest.main(verbosity=2)
