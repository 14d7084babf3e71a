namespace AkkaKv.Cli.Tests;

/// <summary>Fails one sync call. A file loses its content, as it may when fsync fails.</summary>
/// <param name="failingCall">The number of the call that fails, from 1.</param>
/// <param name="error">The errno; EIO by default.</param>
internal sealed class FailingSync(int failingCall, int error = 5) : IFileSync
{
    private int _calls;

    public bool HasFailed => _calls >= failingCall;

    public void SyncFile(FileStream file)
    {
        if (Interlocked.Increment(ref _calls) != failingCall) return;
        file.SetLength(0);
        throw new IOException("The file sync failed.", error);
    }

    public void SyncDirectory(string path)
    {
        if (Interlocked.Increment(ref _calls) == failingCall) throw new IOException("The directory sync failed.", error);
    }
}
