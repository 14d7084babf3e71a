using AkkaKv.Testing;

namespace AkkaKv.Deployment.Tests;

/// <summary>A test that runs pods. It is skipped if a program is missing, or if the process cannot create namespaces.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class KubernetesFactAttribute : FactAttribute
{
    private static readonly string[] Needed =
        ["etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubectl", "ip", "unshare", "nsenter", "setpriv", "kill"];

    /// <param name="programs">Other programs that the test needs.</param>
    public KubernetesFactAttribute(params string[] programs) => Skip = ExternalPrograms.SkipReason([.. Needed, .. programs])
        ?? (Command.Succeeds("unshare", "--net", "--mount", "--pid", "--fork", "--mount-proc", "true")
            ? null
            : "Namespaces cannot be created: this test requires Linux and root.");
}
