using System.Text;
using System.Text.Json;
using Spectre.Console;

namespace AkkaKv.Cli;

/// <summary>
/// A command's environment: standard streams, environment variables, clock and stop signals. Commands never use <see cref="Console"/>
/// directly, so tests can run them and capture their output. Results go to <see cref="Output"/> as bytes, because values can be binary.
/// Progress, notices and errors go to <see cref="Error"/>. Control characters in stored data are escaped on a terminal
/// (<see cref="ReadableText"/>).
/// </summary>
internal sealed record Terminal
{
    private const int WidthWhenNoTerminal = 1000;
    private const int WidthWhenUnknown = 80;
    private const string LinuxCommandLine = "/proc/self/cmdline";

    public required Stream Input { get; init; }

    public required Stream Output { get; init; }

    public required TextWriter Error { get; init; }

    /// <summary>True if the input is interactive rather than a pipe or a file.</summary>
    public bool InputIsTerminal { get; init; }

    /// <summary>The pipe or file behind <see cref="Output"/>; null if it is a terminal.</summary>
    public PipedOutput? Pipe { get; private init; }

    /// <summary>The unfiltered terminal stream behind <see cref="Output"/>, for tables and widgets; null if output is redirected.</summary>
    public Stream? OutputScreen { private get; init; }

    /// <summary>The terminal behind <see cref="Error"/>; null if it is not a terminal.</summary>
    private Stream? ErrorScreen { get; init; }

    public bool OutputIsTerminal => OutputScreen is not null;

    public bool ErrorIsTerminal => ErrorScreen is not null;

    /// <summary>The number of columns available on standard output.</summary>
    public int OutputWidth => Width(OutputIsTerminal);

    public required StopSignals Stop { get; init; }

    public Func<string, string?> Environment { get; init; } = _ => null;

    /// <summary>All environment variables, for node settings.</summary>
    public IReadOnlyDictionary<string, string> Variables { get; init; } = new Dictionary<string, string>();

    /// <summary>The name that the user typed to start this program.</summary>
    public string Program { get; init; } = "akkakv";

    /// <summary>Returns the original bytes of the command line; null if the system does not provide them.</summary>
    public Func<byte[]?> CommandLine { get; init; } = () => null;

    public TimeProvider Time { get; init; } = TimeProvider.System;

    public static Terminal OfThisProcess(StopSignals stop)
    {
        if (OperatingSystem.IsWindows()) UseUtf8CodePage();
        var output = Console.IsOutputRedirected ? Console.OpenStandardOutput() : new ScreenStream(Console.OpenStandardOutput(), stop.Token);
        var error = Console.IsErrorRedirected ? Console.OpenStandardError() : new ScreenStream(Console.OpenStandardError(), stop.Token);
        var pipe = Console.IsOutputRedirected ? new PipedOutput(output) : null;
        return new Terminal
        {
            Input = Console.OpenStandardInput(),
            InputIsTerminal = !Console.IsInputRedirected,
            Output = pipe ?? (Stream)new ReadableStream(output),
            Pipe = pipe,
            Error = Utf8Writer(Console.IsErrorRedirected ? error : new ReadableStream(error)),
            OutputScreen = pipe is null ? output : null,
            ErrorScreen = Console.IsErrorRedirected ? null : error,
            Stop = stop,
            Environment = System.Environment.GetEnvironmentVariable,
            Variables = AkkaKv.Node.NodeSettings.EnvironmentOfThisProcess,
            Program = ThisExecutable.DisplayName,
            CommandLine = () => File.Exists(LinuxCommandLine) ? File.ReadAllBytes(LinuxCommandLine) : null,
        };
    }

    /// <summary>Prints a message and an optional next step to standard error.</summary>
    public void Warn(string message, string? nextStep = null)
    {
        // Align continuation lines with the first line.
        var indentation = new string(' ', CliApplication.FaultPrefix.Length);
        Error.WriteLine(CliApplication.FaultPrefix + message.Replace("\n", "\n" + indentation, StringComparison.Ordinal));
        if (nextStep is not null)
            Error.WriteLine(indentation + nextStep);
    }

    public void WriteLine(string line) => Output.Write(Encoding.UTF8.GetBytes(line + "\n"));

    public void WriteJsonLine(Action<Utf8JsonWriter> write)
    {
        using var line = new MemoryStream();
        KvJson.Write(line, write);
        line.WriteByte((byte)'\n');
        Output.Write(line.GetBuffer().AsSpan(0, (int)line.Length));
    }

    /// <summary>
    /// A console for tables and live displays on standard output. Redirected output is unstyled and wide enough not to wrap.
    /// </summary>
    public IAnsiConsole OutputConsole() => CreateConsole(Utf8Writer(OutputScreen ?? Output), OutputIsTerminal);

    public IAnsiConsole ErrorConsole() => CreateConsole(ErrorScreen is null ? Error : Utf8Writer(ErrorScreen), ErrorIsTerminal);

    private static IAnsiConsole CreateConsole(TextWriter writer, bool isTerminal)
    {
        var console = AnsiConsole.Create(new AnsiConsoleSettings
        {
            Out = new AnsiConsoleOutput(writer),
            Ansi = isTerminal ? AnsiSupport.Detect : AnsiSupport.No,
            Interactive = isTerminal ? InteractionSupport.Yes : InteractionSupport.No,
            ColorSystem = isTerminal ? ColorSystemSupport.Detect : ColorSystemSupport.NoColors,
        });
        console.Pipeline.Attach(new ReadableDrawing());
        console.Profile.Width = Width(isTerminal);
        return console;
    }

    private static int Width(bool isTerminal) =>
        !isTerminal ? WidthWhenNoTerminal : Console.WindowWidth > 0 ? Console.WindowWidth : WidthWhenUnknown;

    /// <summary>A Windows console decodes output with its code page. The shell shares that setting, so it is restored on exit.</summary>
    private static void UseUtf8CodePage()
    {
        var original = Console.OutputEncoding;
        if (original.CodePage == Encoding.UTF8.CodePage) return;
        SetEncoding(new UTF8Encoding(encoderShouldEmitUTF8Identifier: false));
        AppDomain.CurrentDomain.ProcessExit += (_, _) => SetEncoding(original);

        static void SetEncoding(Encoding encoding)
        {
            try
            {
                Console.OutputEncoding = encoding;
            }
            catch (IOException)
            {
                // No console is attached, as in a Windows service.
            }
        }
    }

    private static StreamWriter Utf8Writer(Stream stream) =>
        new(stream, new UTF8Encoding(encoderShouldEmitUTF8Identifier: false), leaveOpen: true) { AutoFlush = true, NewLine = "\n" };
}
