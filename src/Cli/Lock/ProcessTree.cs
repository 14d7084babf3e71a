using System.Collections;
using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;
using System.Runtime.InteropServices;

namespace AkkaKv.Cli;

/// <summary>A command and every process that it starts. This process must have no other children, because it reaps them all.</summary>
/// <remarks>
/// The command stays in the caller's process group, so the terminal, pipelines and job control work as they do under <c>env</c>. On Linux
/// this process is a subreaper: it adopts orphans, so even a daemon stays in the tree. Elsewhere a process leaves it when its parent exits.
/// </remarks>
/// <param name="Id">The command's process id.</param>
/// <param name="Exited">The command's exit code, or 128 plus the signal number if a signal terminated it.</param>
/// <param name="Empty">Completes when no process is left.</param>
internal sealed record ProcessTree(int Id, Task<int> Exited, Task Empty)
{
    /// <summary>Starts a command, which does not inherit the given descriptors.</summary>
    /// <exception cref="Win32Exception">The command cannot be started.</exception>
    public static ProcessTree Start(string[] words, int[] privateDescriptors)
    {
        if (OperatingSystem.IsWindows())
        {
            var process = Process.Start(WindowsCommand.Describe(words, Environment.GetEnvironmentVariable))!;
            var (processId, exit) = (process.Id, ExitCodeAsync(process));
            return new ProcessTree(processId, exit, exit);
        }

        if (OperatingSystem.IsLinux()) _ = Posix.ControlProcess(Posix.SetChildSubreaper, 1, 0, 0, 0);
        var id = Spawn(words, privateDescriptors);
        var exited = new TaskCompletionSource<int>(TaskCreationOptions.RunContinuationsAsynchronously);
        var empty = Task.Factory.StartNew(
            () => Reap(id, exited), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        return new ProcessTree(id, exited.Task, empty);
    }

    /// <summary>Kills a process and those of its descendants that are not orphans.</summary>
    public static void Kill(int id)
    {
        try
        {
            using var process = Process.GetProcessById(id);
            process.Kill(entireProcessTree: true);
        }
        catch (Exception exception)
            when (exception is ArgumentException or InvalidOperationException or Win32Exception or AggregateException)
        {
            // It has exited already, or belongs to another user.
        }
    }

    /// <summary>Sends a signal to the command only.</summary>
    public void SignalCommand(int signal)
    {
        if (!Exited.IsCompleted && !OperatingSystem.IsWindows()) _ = Posix.Kill(Id, signal);
    }

    /// <summary>Sends a signal to every process. Without a subreaper, SIGTERM kills at once: a graceful exit would leave orphans.</summary>
    public void SignalAll(int signal)
    {
        if (OperatingSystem.IsLinux()) Descendants().ForEach(id => _ = Posix.Kill(id, signal));
        else if (signal is not (Posix.SigTerm or Posix.SigKill)) SignalCommand(signal);
        else if (!Exited.IsCompleted) Kill(Id);
    }

    /// <summary><see cref="Process"/> would search the working directory before PATH, and reject a script without <c>#!</c>.</summary>
    private static int Spawn(string[] words, int[] privateDescriptors)
    {
        string?[] environment =
            [.. Environment.GetEnvironmentVariables().Cast<DictionaryEntry>().Select(pair => $"{pair.Key}={pair.Value}"), null];
        Span<byte> actions = stackalloc byte[Posix.FileActionsBytes];
        _ = Posix.InitFileActions(actions);
        foreach (var descriptor in privateDescriptors) _ = Posix.AddCloseAction(actions, descriptor);
        // The runtime must not collect exit codes before Reap does. It also ignores SIGPIPE, which the command would inherit.
        Posix.SetSignalAction(Posix.SigChld, Posix.DefaultAction);
        Posix.SetSignalAction(Posix.SigPipe, Posix.DefaultAction);
        var error = Posix.Spawn(out var id, words[0], actions, 0, [.. words, null], environment);
        if (error == Posix.NotExecutableFormat)
            error = Posix.Spawn(out id, "/bin/sh", actions, 0, ["sh", "-c", "exec \"$@\"", "sh", .. words, null], environment);
        Posix.SetSignalAction(Posix.SigPipe, Posix.Ignore);
        _ = Posix.DestroyFileActions(actions);
        return error == 0 ? id : throw new Win32Exception(error);
    }

    private static void Reap(int commandId, TaskCompletionSource<int> exited)
    {
        int id;
        while ((id = Posix.WaitForChild(-1, out var status, 0)) > 0 || Marshal.GetLastPInvokeError() == Posix.Interrupted)
        {
            var signal = status & 0x7F;
            if (id == commandId) exited.TrySetResult(signal == 0 ? (status >> 8) & 0xFF : 128 + signal);
        }
    }

    private static async Task<int> ExitCodeAsync(Process process)
    {
        using (process)
        {
            await process.WaitForExitAsync();
            return process.ExitCode;
        }
    }

    /// <summary>Lists parents first, so that a script does not continue to its next line when its child dies.</summary>
    private static List<int> Descendants()
    {
        var children = Directory.EnumerateDirectories("/proc")
            .Select(path => int.TryParse(Path.GetFileName(path), CultureInfo.InvariantCulture, out var id) ? id : 0)
            .Where(id => id > 0 && id != Environment.ProcessId)
            .ToLookup(ParentOf);
        List<int> found = [.. children[Environment.ProcessId]];
        for (var i = 0; i < found.Count; i++) found.AddRange(children[found[i]]);
        return found;
    }

    /// <summary>The parent's process id; 0 if the process has exited.</summary>
    private static int ParentOf(int id)
    {
        try
        {
            // The format is "pid (name) state parent ...", and the name may contain anything.
            var stat = File.ReadAllText(string.Create(CultureInfo.InvariantCulture, $"/proc/{id}/stat"));
            return stat[(stat.LastIndexOf(')') + 1)..].Split(' ') is [_, _, var parent, ..]
                ? int.Parse(parent, CultureInfo.InvariantCulture)
                : 0;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return 0;
        }
    }
}
