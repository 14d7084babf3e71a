namespace AkkaKv.Deployment.Tests;

/// <summary>
/// Uses bubblewrap to run the executable as the StatefulSet would: with the settings and the user of its pods, no capabilities, a read-only
/// root, and only their volumes writable. The pods share this machine's network, so the caller overrides their addresses.
/// </summary>
/// <param name="program">The executable.</param>
/// <param name="manifests">The StatefulSet, without TLS or logins.</param>
internal sealed class PodPlatform(string program, Manifests manifests) : Platform
{
    private readonly ContainerImage _image = new(Path.GetDirectoryName(program)!, Files.Root);

    public override string[] NodeArguments => _image.Command;

    public override string[] CommandLine(string folder, string[] arguments) => InSandbox(folder, ["/app/akkakv", .. arguments]);

    public string[] InSandbox(string folder, params string[] command)
    {
        Assert.True(manifests.Container.SecurityContext.ReadOnlyRootFilesystem);
        var user = manifests.Template.Spec.SecurityContext;
        // The sandbox dies with its parent thread, so that must be a shell rather than a thread of the test runner.
        List<string> line = ["sh", "-c", "bwrap \"$@\"; exit", "sh", "--die-with-parent", "--unshare-pid", "--clearenv"];
        line.AddRange("--proc", "/proc", "--dev", "/dev", "--dir", "/etc/akkakv");
        foreach (var (name, value) in _image.Environment.Concat(manifests.EnvironmentOf(hasOptionalSecrets: true)))
            line.AddRange("--setenv", name, value);
        // There is no API server.
        line.AddRange("--setenv", "AKKAKV__AUTOSCALE__KUBERNETES__BOOTSTRAP", "off");
        foreach (var system in "/usr /bin /lib /lib64 /etc/ssl".Split(' ')) line.AddRange("--ro-bind-try", system, system);
        line.AddRange("--ro-bind", _image.Application, "/app", "--ro-bind", _image.Configuration, "/etc/akkakv/node.conf");
        foreach (var mount in manifests.Container.VolumeMounts)
        {
            var volume = Directory.CreateDirectory(Path.Combine(folder, mount.Name)).FullName;
            Assert.True(Command.Succeeds("chown", $"{user.RunAsUser}:{user.FsGroup}", volume), "Changing to the pods' user requires root.");
            line.AddRange("--bind", volume, mount.MountPath);
        }

        line.AddRange("--remount-ro", "/", "--chdir", "/data");
        line.AddRange("/usr/bin/setpriv", $"--reuid={user.RunAsUser}", $"--regid={user.RunAsGroup}", "--clear-groups", "--inh-caps=-all");
        return [.. line, "--bounding-set=-all", .. command];
    }
}
