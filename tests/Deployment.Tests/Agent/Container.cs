using System.Diagnostics;
using System.Globalization;
using System.Runtime.InteropServices;
using k8s.Models;

namespace AkkaKv.Deployment.Tests;

/// <summary>Everything needed to start a pod's container.</summary>
/// <param name="Pod">The pod, which has one container.</param>
/// <param name="Root">The directory that becomes the container's root.</param>
/// <param name="Image">The image.</param>
/// <param name="Environment">The container's variables.</param>
/// <param name="Volumes">The directory of each volume, by name.</param>
internal sealed record ContainerPlan(
    V1Pod Pod, string Root, ContainerImage Image, Dictionary<string, string> Environment, Dictionary<string, string> Volumes)
{
    public V1Container Spec => Pod.Spec.Containers.Single();
}

/// <summary>
/// One run of a container: process 1 of a new process namespace in its pod's sandbox, with its own root directory, the pod's user and no
/// capabilities. The machine's <c>/usr</c> and .NET runtime stand in for the base image. All mounts are private to the container.
/// </summary>
internal sealed class Container : IDisposable
{
    private static readonly string DotnetRoot = Path.GetFullPath(Path.Combine(RuntimeEnvironment.GetRuntimeDirectory(), "../../.."));

    private readonly ContainerPlan _plan;
    private readonly Process _launcher;

    /// <summary>Starts the container.</summary>
    /// <param name="plan">What to run.</param>
    /// <param name="sandbox">The pod's namespaces.</param>
    /// <param name="log">The file to which the container's output is appended.</param>
    public Container(ContainerPlan plan, Sandbox sandbox, string log)
    {
        _plan = plan;
        var command = plan.Spec.Command ?? plan.Image.Entrypoint;
        var arguments = plan.Spec.Args ?? (plan.Spec.Command is null ? plan.Image.Command : []);
        _launcher = Process.Start(Start(
        [
            .. sandbox.EnterOptions, "unshare", "--mount", "--propagation=private", "--pid", "--fork", "sh", "-c", Script(log), "container",
            .. AsUser(command.Concat(arguments).Select(word => PodEnvironment.Expand(word, plan.Environment))),
        ]))!;
        _launcher.StandardInput.Close();
        Exited = _launcher.WaitForExitAsync();
    }

    public DateTime StartedAt { get; } = DateTime.UtcNow;

    public Task Exited { get; }

    public int ExitCode => _launcher.ExitCode;

    /// <summary>Sends a signal, such as TERM, to the container's process if it is running.</summary>
    public async Task SignalAsync(string signal)
    {
        if (MainProcess() is { } id) await Command.TryRunAsync(Command.StartInfo("kill", ["-s", signal, id]));
    }

    /// <summary>Runs a command in the container, as <c>kubectl exec</c> does.</summary>
    public Task<(int ExitCode, string Output, string Error)> ExecAsync(string[] command, string input) => Command.TryRunAsync(
        Start(["--target", MainProcess()!, "--net", "--uts", "--pid", "--mount", "--root", "--wd", .. AsUser(command)]), input);

    public void Dispose() => _launcher.Dispose();

    private ProcessStartInfo Start(string[] arguments)
    {
        var start = Command.StartInfo("nsenter", arguments);
        start.Environment.Clear();
        start.Environment["PATH"] = "/dotnet:/app:/usr/sbin:/usr/bin";
        start.Environment["HOME"] = "/";
        start.Environment["DOTNET_ROOT"] = "/dotnet";
        start.Environment["DOTNET_RUNNING_IN_CONTAINER"] = "true";
        start.Environment["ASPNETCORE_HTTP_PORTS"] = "8080";
        // The image is compiled ahead of time, and this build is not. Without profiling, the JIT compiler does half the work.
        start.Environment["DOTNET_TieredPGO"] = "0";
        foreach (var (name, value) in _plan.Environment) start.Environment[name] = value;
        return start;
    }

    private string[] AsUser(IEnumerable<string> command)
    {
        var security = _plan.Pod.Spec.SecurityContext;
        return
        [
            "setpriv", $"--reuid={security.RunAsUser}", $"--regid={security.RunAsGroup}", $"--groups={security.FsGroup ?? security.RunAsGroup}",
            "--no-new-privs", "--bounding-set=-all", .. command,
        ];
    }

    /// <summary>A shell script that mounts the container's file systems and then runs its arguments inside them.</summary>
    private string Script(string log)
    {
        var volumes = (_plan.Spec.VolumeMounts ?? []).Select(mount =>
            $"attach '{_plan.Volumes[mount.Name]}' '{mount.MountPath}' {(mount.ReadOnlyProperty == true ? "ro" : "rw")}");
        return $$"""
            exec >>'{{log}}' 2>&1
            set -e
            root='{{_plan.Root}}'
            attach() { mkdir -p "$root$2"; mount -n --bind -o "$3" "$1" "$root$2"; }
            mount -n --bind "$root" "$root"
            mkdir -p "$root/etc/akkakv" "$root/dev" "$root/proc" "$root/sys" "$root/tmp"
            cp '{{_plan.Image.Configuration}}' "$root/etc/akkakv/node.conf"
            for folder in bin lib lib64; do ln -sfn "usr/$folder" "$root/$folder"; done
            for device in null random urandom; do touch "$root/dev/$device"; mount -n --bind "/dev/$device" "$root/dev/$device"; done
            mount -n -t proc proc "$root/proc"
            mount -n -t sysfs -o ro sysfs "$root/sys"
            attach /usr /usr ro
            attach /etc/ssl /etc/ssl ro
            attach '{{DotnetRoot}}' /dotnet ro
            attach '{{_plan.Image.Application}}' /app ro
            {{string.Join('\n', volumes)}}
            {{(_plan.Spec.SecurityContext?.ReadOnlyRootFilesystem == true ? "mount -n -o remount,bind,ro \"$root\"" : "")}}
            exec chroot "$root" "$@"
            """;
    }

    /// <summary>The ID of the container's process, which is the child of <c>unshare</c> and the grandchild of <c>nsenter</c>.</summary>
    private string? MainProcess() =>
        !Exited.IsCompleted && ChildOf(_launcher.Id.ToString(CultureInfo.InvariantCulture)) is { } unshare ? ChildOf(unshare) : null;

    private static string? ChildOf(string process)
    {
        try
        {
            return File.ReadAllText($"/proc/{process}/task/{process}/children").Split(' ', StringSplitOptions.RemoveEmptyEntries).FirstOrDefault();
        }
        catch (IOException)
        {
            return null;
        }
    }
}
