"""Downloads Debian packages for the maintainer scripts, without changing the system's apt lists."""
import subprocess


def download_packages(suite, directory, names):
    """Downloads the packages of a Debian suite that match the regex `names`, and returns their paths."""
    (directory / "lists" / "partial").mkdir(parents=True)
    (directory / "sources.list").write_text(
        f"deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] http://deb.debian.org/debian {suite} main\n")
    options = [f"-oDir::Etc::sourcelist={directory}/sources.list", "-oDir::Etc::sourceparts=-", f"-oDir::State::lists={directory}/lists",
               f"-oDir::Cache={directory}", "-oDir::State::status=/dev/null"]

    def apt(program, *arguments):
        result = subprocess.run([program, *options, *arguments], cwd=directory, capture_output=True, text=True)
        if result.returncode:
            raise SystemExit(f"{suite} is neither a file nor a suite that apt can fetch:\n{result.stderr}")
        return result.stdout

    apt("apt-get", "update")
    apt("apt-get", "download", *(line.split()[0] for line in apt("apt-cache", "search", "--names-only", names).splitlines()))
    return list(directory.glob("*.deb"))
