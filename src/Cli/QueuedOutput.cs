using System.Text;
using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary>Standard output and error for a node, which must stop even if nothing reads them any more.</summary>
internal static class QueuedOutput
{
    /// <summary>Runs a command whose writes never block, and then waits briefly for the remaining ones.</summary>
    public static async Task<ExitCode> RunAsync(Terminal terminal, Func<Terminal, Task<ExitCode>> command)
    {
        var queue = new LogQueue();
        await using var output = new QueuedStream(terminal.Output, queue);
        await using var error = new QueuedWriter(terminal.Error, queue);
        var code = await command(terminal with { Output = output, Error = error });
        queue.Flush();
        return code;
    }

    private sealed class QueuedStream(Stream stream, LogQueue queue) : OutputStream
    {
        public override void Write(ReadOnlySpan<byte> buffer)
        {
            var bytes = buffer.ToArray();
            queue.Post(() => stream.Write(bytes));
        }

        public override void Flush() => queue.Post(stream.Flush);
    }

    private sealed class QueuedWriter : TextWriter
    {
        private readonly Action<string?> _write;

        public QueuedWriter(TextWriter writer, LogQueue queue)
        {
            NewLine = writer.NewLine;
            _write = text => queue.Post(() => writer.Write(text));
        }

        public override Encoding Encoding => Encoding.UTF8;

        public override void Write(char value) => Write(value.ToString());

        public override void Write(char[] buffer, int index, int count) => Write(new string(buffer, index, count));

        public override void WriteLine(string? value) => Write(value + NewLine);

        public override void Write(string? value) => _write(value);
    }
}
