using System.Text;

namespace AkkaKv.Cli;

/// <summary>An append-only log file that other processes can read while it is open.</summary>
/// <remarks>It drops text while the disk is full. Failing would stop the reader of a node's output, and then block the node.</remarks>
internal sealed class LogFile(Stream file) : TextWriter
{
    private bool _hasDroppedText;

    public override Encoding Encoding => Encoding.UTF8;

    /// <summary>Returns a thread-safe writer.</summary>
    public static TextWriter Append(string path) => Synchronized(new LogFile(PrivateFile.Open(path, FileMode.Append)));

    public override void Write(char value) => Write(value.ToString());

    public override void Write(char[] buffer, int index, int count) => Write(new string(buffer, index, count));

    public override void WriteLine(string? value) => Write(value + NewLine);

    public override void Write(string? value) => IgnoreIoErrors(() =>
    {
        var notice = _hasDroppedText ? $"{NewLine}--- Some lines may be missing, because the log could not be written.{NewLine}" : "";
        file.Write(Encoding.GetBytes(notice + value));
        file.Flush();
        _hasDroppedText = false;
    });

    protected override void Dispose(bool disposing)
    {
        if (disposing) IgnoreIoErrors(file.Dispose);
        base.Dispose(disposing);
    }

    private void IgnoreIoErrors(Action action)
    {
        try
        {
            action();
        }
        catch (IOException)
        {
            _hasDroppedText = true;
        }
    }
}
