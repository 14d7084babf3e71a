using k8s;
using k8s.Models;

namespace AkkaKv.Deployment.Tests;

/// <summary>Prepares a pod's volumes as directories. Secrets and tokens are written once, and are not refreshed while the pod runs.</summary>
internal static class PodVolumes
{
    /// <returns>The directory of each volume, by name.</returns>
    public static async Task<Dictionary<string, string>> PrepareAsync(IKubernetes api, V1Pod pod, string folder)
    {
        var directories = new Dictionary<string, string>();
        foreach (var volume in pod.Spec.Volumes ?? [])
        {
            var directory = volume.PersistentVolumeClaim is { } claim
                ? await BoundDirectoryAsync(api, pod, claim.ClaimName)
                : Directory.CreateDirectory(Path.Combine(folder, volume.Name)).FullName;
            if (volume.Secret is { } secret) await WriteSecretAsync(api, pod, secret, directory);
            foreach (var source in volume.Projected?.Sources ?? []) await ProjectAsync(api, pod, source, directory);
            if (pod.Spec.SecurityContext.FsGroup is { } group)
            {
                var isWritable = volume.PersistentVolumeClaim is not null || volume.EmptyDir is not null;
                await Command.RunAsync(directory, "chgrp", "-R", $"{group}", ".");
                await Command.RunAsync(directory, "chmod", "-R", isWritable ? "g+rwX" : "g+rX", ".");
            }

            directories[volume.Name] = directory;
        }

        return directories;
    }

    private static async Task<string> BoundDirectoryAsync(IKubernetes api, V1Pod pod, string claimName)
    {
        var claim = await api.CoreV1.ReadNamespacedPersistentVolumeClaimAsync(claimName, pod.Namespace());
        return (await api.CoreV1.ReadPersistentVolumeAsync(claim.Spec.VolumeName)).Spec.HostPath.Path;
    }

    private static async Task WriteSecretAsync(IKubernetes api, V1Pod pod, V1SecretVolumeSource secret, string directory)
    {
        foreach (var (key, value) in await PodEnvironment.SecretAsync(api, pod, secret.SecretName, secret.Optional))
        {
            if ((secret.Items is null ? key : secret.Items.SingleOrDefault(item => item.Key == key)?.Path) is not { } file) continue;
            await File.WriteAllBytesAsync(Path.Combine(directory, file), value);
            await Command.RunAsync(directory, "chmod", Convert.ToString(secret.DefaultMode!.Value, 8), file);
        }
    }

    /// <summary>Writes one part of the service account volume: the token, the API server's CA or the namespace.</summary>
    private static async Task ProjectAsync(IKubernetes api, V1Pod pod, V1VolumeProjection source, string directory)
    {
        if (source.ServiceAccountToken is { } token)
        {
            var owner = new V1BoundObjectReference { ApiVersion = "v1", Kind = "Pod", Name = pod.Name(), Uid = pod.Uid() };
            var request = new Authenticationv1TokenRequest { Spec = new V1TokenRequestSpec { Audiences = [], BoundObjectRef = owner } };
            var issued = await api.CoreV1.CreateNamespacedServiceAccountTokenAsync(request, pod.Spec.ServiceAccountName, pod.Namespace());
            await File.WriteAllTextAsync(Path.Combine(directory, token.Path), issued.Status.Token);
        }

        foreach (var item in source.ConfigMap?.Items ?? [])
        {
            var map = await api.CoreV1.ReadNamespacedConfigMapAsync(source.ConfigMap!.Name, pod.Namespace());
            await File.WriteAllTextAsync(Path.Combine(directory, item.Path), map.Data[item.Key]);
        }

        foreach (var item in source.DownwardAPI?.Items ?? [])
            await File.WriteAllTextAsync(Path.Combine(directory, item.Path), PodEnvironment.Field(pod, item.FieldRef));
    }
}
