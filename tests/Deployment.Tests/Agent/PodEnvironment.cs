using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using k8s;
using k8s.Models;

namespace AkkaKv.Deployment.Tests;

/// <summary>Builds a container's environment as the kubelet does.</summary>
internal static partial class PodEnvironment
{
    public static async Task<Dictionary<string, string>> OfAsync(IKubernetes api, V1Pod pod, ContainerImage image)
    {
        var container = pod.Spec.Containers.Single();
        var environment = image.Environment;
        environment["HOSTNAME"] = pod.Spec.Hostname ?? pod.Name();
        environment["KUBERNETES_SERVICE_HOST"] = api.BaseUri.Host;
        environment["KUBERNETES_SERVICE_PORT"] = api.BaseUri.Port.ToString(CultureInfo.InvariantCulture);
        foreach (var source in container.EnvFrom ?? [])
        {
            foreach (var (name, value) in await SecretAsync(api, pod, source.SecretRef.Name, source.SecretRef.Optional))
                environment[name] = Encoding.UTF8.GetString(value);
        }

        foreach (var variable in container.Env ?? [])
        {
            if (variable.ValueFrom?.ResourceFieldRef is { } resource)
            {
                environment[variable.Name] = Resource(container, resource);
            }
            else if (variable.ValueFrom?.SecretKeyRef is not { } reference)
            {
                environment[variable.Name] = variable.ValueFrom is { } from ? Field(pod, from.FieldRef) : Expand(variable.Value ?? "", environment);
            }
            else if ((await SecretAsync(api, pod, reference.Name, reference.Optional)).TryGetValue(reference.Key, out var value))
            {
                environment[variable.Name] = Encoding.UTF8.GetString(value);
            }
            else
            {
                Assert.True(reference.Optional, $"Secret {reference.Name} has no key {reference.Key}, which {pod.Name()} needs.");
            }
        }

        return environment;
    }

    /// <summary>Replaces each <c>$(NAME)</c>. A reference to an undefined variable stays as it is.</summary>
    public static string Expand(string text, Dictionary<string, string> environment) =>
        Reference().Replace(text, match => environment.GetValueOrDefault(match.Groups[1].Value, match.Value));

    public static string Field(V1Pod pod, V1ObjectFieldSelector field) => field.FieldPath switch
    {
        "metadata.name" => pod.Name(),
        "metadata.namespace" => pod.Namespace(),
        var other => throw new NotSupportedException($"The agent does not support the field {other}."),
    };

    public static string Resource(V1Container container, V1ResourceFieldSelector field) => field.Resource == "requests.cpu"
        ? decimal.Ceiling(container.Resources.Requests["cpu"].ToDecimal() / field.Divisor.ToDecimal()).ToString(CultureInfo.InvariantCulture)
        : throw new NotSupportedException($"The agent does not support the resource {field.Resource}.");

    /// <summary>The entries of a secret in the pod's namespace. An optional secret that does not exist has none.</summary>
    public static async Task<IDictionary<string, byte[]>> SecretAsync(IKubernetes api, V1Pod pod, string name, bool? isOptional)
    {
        var secret = (await api.CoreV1.ListNamespacedSecretAsync(pod.Namespace(), fieldSelector: $"metadata.name={name}")).Items.SingleOrDefault();
        Assert.True(secret is not null || isOptional == true, $"Secret {name}, which {pod.Name()} needs, does not exist.");
        return secret?.Data ?? new Dictionary<string, byte[]>();
    }

    [GeneratedRegex(@"\$\((\w+)\)")]
    private static partial Regex Reference();
}
