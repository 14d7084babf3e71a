using System.Text;

namespace AkkaKv.Cli.Tests;

public sealed class LogFileTests
{
    [Fact]
    public async Task Log_should_drop_lines_only_while_the_disk_is_full()
    {
        using var file = new FillingStream();
        await using (var log = TextWriter.Synchronized(new LogFile(file) { NewLine = "\n" }))
        {
            await log.WriteLineAsync("before");
            file.IsFull = true;
            await log.WriteLineAsync("dropped");
            file.IsFull = false;
            await log.WriteLineAsync("after");
            await log.WriteAsync("später");
            file.IsFull = true;
        }

        Assert.Matches("^before\n\n--- Some lines may be missing.*\nafter\nspäter$", Encoding.UTF8.GetString(file.ToArray()));
    }

    private sealed class FillingStream : MemoryStream
    {
        public bool IsFull { get; set; }

        public override void Write(byte[] buffer, int offset, int count)
        {
            Flush();
            base.Write(buffer, offset, count);
        }

        public override void Flush()
        {
            if (IsFull) throw new IOException("No space left on device");
        }

        /// <summary>Flushes once, as a buffered file does.</summary>
        protected override void Dispose(bool disposing)
        {
            var wasOpen = CanWrite;
            base.Dispose(disposing);
            if (wasOpen) Flush();
        }
    }
}
