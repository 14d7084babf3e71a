using k8s;
using k8s.Models;

namespace AkkaKv.Deployment.Tests;

/// <summary>Provisions an empty directory for each claim, on the machine that the scheduler has selected for it.</summary>
internal sealed class VolumeProvisioner(IKubernetes api, string folder)
{
    private const string ClassName = "directory";

    private readonly HashSet<string> _provisioned = [];

    /// <summary>Creates the default storage class.</summary>
    public Task RegisterAsync() => api.StorageV1.CreateStorageClassAsync(new V1StorageClass
    {
        Metadata = new()
        {
            Name = ClassName,
            Annotations = new Dictionary<string, string> { ["storageclass.kubernetes.io/is-default-class"] = "true" },
        },
        Provisioner = "akkakv.test/directory",
        VolumeBindingMode = "WaitForFirstConsumer",
    });

    public async Task ProvisionAsync()
    {
        foreach (var claim in (await api.CoreV1.ListPersistentVolumeClaimForAllNamespacesAsync()).Items)
        {
            if (claim.GetAnnotation("volume.kubernetes.io/selected-node") is not { } machine || !_provisioned.Add(claim.Uid())) continue;
            var directory = Path.Combine(folder, claim.Uid());
            // A new ext4 volume is not quite empty.
            Directory.CreateDirectory(Path.Combine(directory, "lost+found"));
            var onMachine = new V1NodeSelectorRequirement { Key = "kubernetes.io/hostname", OperatorProperty = "In", Values = [machine] };
            await api.CoreV1.CreatePersistentVolumeAsync(new V1PersistentVolume
            {
                Metadata = new() { Name = $"pvc-{claim.Uid()}" },
                Spec = new()
                {
                    StorageClassName = ClassName,
                    AccessModes = claim.Spec.AccessModes,
                    Capacity = claim.Spec.Resources.Requests,
                    ClaimRef = new() { NamespaceProperty = claim.Namespace(), Name = claim.Name(), Uid = claim.Uid() },
                    HostPath = new() { Path = directory },
                    NodeAffinity = new() { Required = new() { NodeSelectorTerms = [new() { MatchExpressions = [onMachine] }] } },
                },
            });
        }
    }
}
