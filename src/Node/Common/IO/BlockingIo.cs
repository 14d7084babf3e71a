using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Asserts that event loops do not wait for the disk.</summary>
/// <remarks>
/// A violation only delays requests, so a node prints the first one and continues. Tests set <c>FAIL_ON_EVENT_LOOP_IO=1</c>, which ends the
/// process instead. An exception would not fail them reliably, because the cluster tolerates failed requests and restarted actors.
/// </remarks>
internal sealed class BlockingIo(Action<string> report)
{
    private int _isReported;

    public static BlockingIo Default { get; } = new(message =>
    {
        if (Environment.GetEnvironmentVariable("FAIL_ON_EVENT_LOOP_IO") == "1") Environment.FailFast(message);
        new LogQueue().Post(() => Console.Error.WriteLine(message));
    });

    /// <summary>Call wherever a thread does file I/O, or takes a lock that is held during file I/O.</summary>
    public void AssertAllowed(string path)
    {
        if (EventLoop.Current is null || Interlocked.Exchange(ref _isReported, 1) != 0) return;
        report($"An event loop is waiting for file I/O on {path}, which delays requests. This is a bug in AkkaKv."
            + Environment.NewLine + Environment.StackTrace);
    }
}
