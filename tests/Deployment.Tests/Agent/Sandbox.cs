using System.Diagnostics;
using System.Globalization;

namespace AkkaKv.Deployment.Tests;

/// <summary>
/// Network, host name and process namespaces that an idle process holds open, like the pause container of a pod.
/// </summary>
/// <remarks>
/// The idle process reads its standard input, so it ends when the test process does. The kernel then kills every process in the sandbox and
/// removes its network devices. Even a test run that is killed leaves neither behind.
/// </remarks>
internal sealed class Sandbox : IAsyncDisposable
{
    private readonly Process _holder;

    private Sandbox(Process holder) => _holder = holder;

    /// <summary>The ID of a process in the sandbox's network namespace.</summary>
    public string ProcessId => _holder.Id.ToString(CultureInfo.InvariantCulture);

    /// <summary>The options that make <c>nsenter</c> run a program in the sandbox.</summary>
    public string[] EnterOptions => ["--target", ProcessId, "--net", "--uts", $"--pid=/proc/{ProcessId}/ns/pid_for_children"];

    public static async Task<Sandbox> CreateAsync(string hostName)
    {
        const string Idle = """hostname "$0" && ip link set lo up && echo ready && exec cat""";
        var holder = Process.Start(Command.StartInfo("unshare", ["--net", "--uts", "--pid", "--fork", "--kill-child", "sh", "-c", Idle, hostName]))!;
        if (await holder.StandardOutput.ReadLineAsync() == "ready") return new Sandbox(holder);
        using (holder) throw new InvalidOperationException($"Cannot create namespaces: {await holder.StandardError.ReadToEndAsync()}");
    }

    /// <summary>Runs <c>ip</c> in the sandbox.</summary>
    public Task IpAsync(params string[] arguments) => Command.RunAsync("/", "nsenter", ["--target", ProcessId, "--net", "ip", .. arguments]);

    public async ValueTask DisposeAsync()
    {
        _holder.StandardInput.Close();
        await _holder.WaitForExitAsync();
        _holder.Dispose();
    }
}
