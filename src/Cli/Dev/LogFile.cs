namespace AkkaKv.Cli;

/// <summary>A thread-safe, append-only log file that other processes can read while it is open.</summary>
internal static class LogFile
{
    public static TextWriter Append(string path) =>
        TextWriter.Synchronized(new StreamWriter(PrivateFile.Open(path, FileMode.Append)) { AutoFlush = true });
}
