namespace AkkaKv.Storage;

/// <summary>Repeats a file operation while another program has the file open, as virus scanners and indexers do on Windows.</summary>
/// <param name="wait">Blocks the calling thread.</param>
internal sealed class SharingRetry(Action<TimeSpan> wait)
{
    public const int AccessDenied = unchecked((int)0x80070005);
    public const int SharingViolation = unchecked((int)0x80070020);

    private static readonly TimeSpan LongestPause = TimeSpan.FromMilliseconds(100);

    public static SharingRetry Default { get; } = new(Thread.Sleep);

    /// <summary>For a lock file, whose holder is more likely another node than a scanner.</summary>
    public static SharingRetry Brief { get; } = new(Thread.Sleep) { Limit = TimeSpan.FromSeconds(2) };

    private TimeSpan Limit { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>Runs an operation that opens a file.</summary>
    /// <exception cref="IOException">With the code <see cref="SharingViolation"/> if the file stays in use.</exception>
    public void Open(string description, Action operation) => Run(description, operation, retriesDenial: false);

    /// <summary>Runs a rename or a deletion, for which Windows also reports an open file as a denial of access.</summary>
    /// <inheritdoc cref="Open" path="/exception"/>
    public void Change(string description, Action operation) => Run(description, operation, retriesDenial: true);

    private void Run(string description, Action operation, bool retriesDenial)
    {
        var pause = TimeSpan.FromMilliseconds(1);
        for (var waited = TimeSpan.Zero; ; waited += pause)
        {
            try
            {
                operation();
                return;
            }
            catch (Exception error) when (error.HResult == SharingViolation || (retriesDenial && error.HResult == AccessDenied))
            {
                if (waited >= Limit)
                {
                    throw new IOException(
                        $"Cannot {description}: {error.Message.TrimEnd('.')}. Close the program that has the file open, "
                        + "exclude the folder from virus scans, or check its permissions",
                        SharingViolation);
                }
            }

            pause = 2 * pause < LongestPause ? 2 * pause : LongestPause;
            wait(pause);
        }
    }
}
