namespace AkkaKv.Cli;

/// <summary>
/// Redirects <see cref="Console"/> to a file while nodes run in this process, so that their output does not mix with the command's. The
/// command itself does not write to <see cref="Console"/>.
/// </summary>
internal sealed class ConsoleLog : IDisposable
{
    private readonly TextWriter _output = Console.Out;
    private readonly TextWriter _error = Console.Error;
    private readonly TextWriter _log;

    private ConsoleLog(TextWriter log)
    {
        _log = log;
        Console.SetOut(log);
        Console.SetError(log);
    }

    public static ConsoleLog RedirectTo(string path) => new(LogFile.Append(path));

    public void Dispose()
    {
        Console.SetOut(_output);
        Console.SetError(_error);
        _log.Dispose();
    }
}
