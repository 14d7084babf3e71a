namespace AkkaKv.Cli;

/// <summary>Output to a terminal. Closing one sends SIGHUP and makes writes fail, which must not interrupt the graceful stop.</summary>
internal sealed class ScreenStream(Stream terminal, CancellationToken stop) : OutputStream
{
    public override void Write(ReadOnlySpan<byte> buffer)
    {
        try
        {
            terminal.Write(buffer);
        }
        catch (IOException) when (stop.IsCancellationRequested)
        {
            // Nobody can read the output any more.
        }
    }

    public override void Flush() => terminal.Flush();
}
