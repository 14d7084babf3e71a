using AkkaKv.Node;
using k8s;
using k8s.Models;

namespace AkkaKv.Deployment.Tests;

/// <summary>Manifests deserialized into Kubernetes client types. Unknown fields are errors.</summary>
internal sealed class Manifests(IReadOnlyList<object> all)
{
    /// <summary>The value of every secret that a variable refers to.</summary>
    private const string Secret = "0123456789abcdef";

    private static readonly Dictionary<string, Type> Types = new()
    {
        ["v1/Namespace"] = typeof(V1Namespace),
        ["v1/Secret"] = typeof(V1Secret),
        ["v1/Service"] = typeof(V1Service),
        ["v1/ServiceAccount"] = typeof(V1ServiceAccount),
        ["apps/v1/StatefulSet"] = typeof(V1StatefulSet),
        ["batch/v1/CronJob"] = typeof(V1CronJob),
        ["batch/v1/Job"] = typeof(V1Job),
        ["policy/v1/PodDisruptionBudget"] = typeof(V1PodDisruptionBudget),
        ["networking.k8s.io/v1/NetworkPolicy"] = typeof(V1NetworkPolicy),
        ["rbac.authorization.k8s.io/v1/Role"] = typeof(V1Role),
        ["rbac.authorization.k8s.io/v1/RoleBinding"] = typeof(V1RoleBinding),
        ["admissionregistration.k8s.io/v1/ValidatingAdmissionPolicy"] = typeof(V1ValidatingAdmissionPolicy),
        ["admissionregistration.k8s.io/v1/ValidatingAdmissionPolicyBinding"] = typeof(V1ValidatingAdmissionPolicyBinding),
    };

    /// <summary>The base manifests as written, without running kustomize.</summary>
    public static Manifests Base { get; } =
        new([.. Kustomization.OfBase.Resources.SelectMany(file => Load(Files.Kubernetes($"base/{file}")).All)]);

    public IReadOnlyList<object> All => all;

    public V1StatefulSet Set => all.OfType<V1StatefulSet>().Single();

    public V1PodTemplateSpec Template => Set.Spec.Template;

    public V1Container Container => Template.Spec.Containers.Single();

    /// <summary>Reads a file. Throws on an unknown field.</summary>
    public static Manifests Load(string path) => Parse(File.ReadAllText(path));

    /// <inheritdoc cref="Load"/>
    public static Manifests Parse(string yaml) => new([.. KubernetesYaml.LoadAllFromString(yaml, Types, strict: true)]);

    /// <summary>A pod's environment as Kubernetes would build it.</summary>
    /// <param name="number">The pod's ordinal in its StatefulSet.</param>
    /// <param name="hasOptionalSecrets">True if the optional secrets exist too.</param>
    public Dictionary<string, string> EnvironmentOf(int number = 0, bool hasOptionalSecrets = false)
    {
        var environment = new Dictionary<string, string>();
        foreach (var variable in Container.Env)
        {
            if (variable.ValueFrom?.SecretKeyRef is { } secret)
            {
                if (hasOptionalSecrets || secret.Optional != true) environment[variable.Name] = Secret;
                continue;
            }

            if (variable.ValueFrom?.ResourceFieldRef is { } resource)
            {
                environment[variable.Name] = PodEnvironment.Resource(Container, resource);
                continue;
            }

            environment[variable.Name] = variable.ValueFrom?.FieldRef?.FieldPath switch
            {
                null => Expanded(variable.Value, environment),
                "metadata.name" => $"{Set.Metadata.Name}-{number}",
                "metadata.namespace" => Set.Namespace() ?? Kustomization.OfBase.Namespace,
                var other => throw new InvalidOperationException(other),
            };
        }

        return environment;
    }

    /// <summary>A pod's environment, with the files of its TLS volume redirected to a local directory.</summary>
    public Dictionary<string, string> EnvironmentWith(TlsSecret secret, int number = 0)
    {
        var environment = EnvironmentOf(number);
        if (Container.VolumeMounts.SingleOrDefault(mount => mount.Name == "tls") is not { } volume) return environment;
        var files = environment.Where(each => each.Value.StartsWith($"{volume.MountPath}/", StringComparison.Ordinal)).ToList();
        foreach (var (name, path) in files) environment[name] = secret[Path.GetFileName(path)];
        return environment;
    }

    /// <summary>The settings of a pod's node.</summary>
    public NodeSettings SettingsOf(int number = 0)
    {
        using var secret = new TlsSecret();
        return NodeSettings.FromFile(Files.ImageSettings, environment: EnvironmentWith(secret, number));
    }

    /// <summary>A variable can refer only to earlier ones. Kubernetes leaves other references unexpanded.</summary>
    private static string Expanded(string value, Dictionary<string, string> before)
    {
        var text = before.Aggregate(value, (text, other) => text.Replace($"$({other.Key})", other.Value, StringComparison.Ordinal));
        Assert.DoesNotContain("$(", text, StringComparison.Ordinal);
        return text;
    }
}

/// <summary>The parts of the base kustomization that the tests use.</summary>
public sealed class Kustomization
{
    public static Kustomization OfBase => Files.Read<Kustomization>(Files.Kubernetes("base/kustomization.yaml"));

    [YamlDotNet.Serialization.YamlMember(Alias = "apiVersion")]
    public string ApiVersion { get; set; } = "";

    [YamlDotNet.Serialization.YamlMember(Alias = "kind")]
    public string Kind { get; set; } = "";

    [YamlDotNet.Serialization.YamlMember(Alias = "namespace")]
    public string Namespace { get; set; } = "";

    [YamlDotNet.Serialization.YamlMember(Alias = "resources")]
    public List<string> Resources { get; set; } = [];

    [YamlDotNet.Serialization.YamlMember(Alias = "labels")]
    public List<Dictionary<string, Dictionary<string, string>>> Labels { get; set; } = [];
}
