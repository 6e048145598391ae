// SPDX-License-Identifier: Apache-2.0
// DO NOT EDIT. scripts/lib/page_files.py generates this file from the folder Assets.
#pragma clang diagnostic ignored "-Wc23-extensions"
#include "PageFiles.h"

static const unsigned char file_actions_action_js[] = {
#embed "Assets/actions/action.js"
};
static const unsigned char file_actions_command_js[] = {
#embed "Assets/actions/command.js"
};
static const unsigned char file_actions_form_js[] = {
#embed "Assets/actions/form.js"
};
static const unsigned char file_actions_schema_js[] = {
#embed "Assets/actions/schema.js"
};
static const unsigned char file_app_css[] = {
#embed "Assets/app.css"
};
static const unsigned char file_apps_app_js[] = {
#embed "Assets/apps/app.js"
};
static const unsigned char file_apps_apps_js[] = {
#embed "Assets/apps/apps.js"
};
static const unsigned char file_apps_autoscale_js[] = {
#embed "Assets/apps/autoscale.js"
};
static const unsigned char file_apps_environments_js[] = {
#embed "Assets/apps/environments.js"
};
static const unsigned char file_apps_helm_js[] = {
#embed "Assets/apps/helm.js"
};
static const unsigned char file_apps_jobs_js[] = {
#embed "Assets/apps/jobs.js"
};
static const unsigned char file_apps_project_js[] = {
#embed "Assets/apps/project.js"
};
static const unsigned char file_apps_replica_js[] = {
#embed "Assets/apps/replica.js"
};
static const unsigned char file_apps_shell_js[] = {
#embed "Assets/apps/shell.js"
};
static const unsigned char file_apps_sizing_js[] = {
#embed "Assets/apps/sizing.js"
};
static const unsigned char file_apps_spec_js[] = {
#embed "Assets/apps/spec.js"
};
static const unsigned char file_apps_update_js[] = {
#embed "Assets/apps/update.js"
};
static const unsigned char file_apps_variables_js[] = {
#embed "Assets/apps/variables.js"
};
static const unsigned char file_base_api_js[] = {
#embed "Assets/base/api.js"
};
static const unsigned char file_base_dom_js[] = {
#embed "Assets/base/dom.js"
};
static const unsigned char file_base_libraries_js[] = {
#embed "Assets/base/libraries.js"
};
static const unsigned char file_base_session_js[] = {
#embed "Assets/base/session.js"
};
static const unsigned char file_base_state_js[] = {
#embed "Assets/base/state.js"
};
static const unsigned char file_base_tar_js[] = {
#embed "Assets/base/tar.js"
};
static const unsigned char file_base_words_js[] = {
#embed "Assets/base/words.js"
};
static const unsigned char file_cluster_cluster_js[] = {
#embed "Assets/cluster/cluster.js"
};
static const unsigned char file_cluster_clusters_js[] = {
#embed "Assets/cluster/clusters.js"
};
static const unsigned char file_cluster_discovery_js[] = {
#embed "Assets/cluster/discovery.js"
};
static const unsigned char file_cluster_membership_js[] = {
#embed "Assets/cluster/membership.js"
};
static const unsigned char file_cluster_nodes_js[] = {
#embed "Assets/cluster/nodes.js"
};
static const unsigned char file_cluster_profile_js[] = {
#embed "Assets/cluster/profile.js"
};
static const unsigned char file_cluster_usage_js[] = {
#embed "Assets/cluster/usage.js"
};
static const unsigned char file_data_backups_js[] = {
#embed "Assets/data/backups.js"
};
static const unsigned char file_data_buckets_js[] = {
#embed "Assets/data/buckets.js"
};
static const unsigned char file_data_databases_js[] = {
#embed "Assets/data/databases.js"
};
static const unsigned char file_data_files_js[] = {
#embed "Assets/data/files.js"
};
static const unsigned char file_data_resources_js[] = {
#embed "Assets/data/resources.js"
};
static const unsigned char file_data_risks_js[] = {
#embed "Assets/data/risks.js"
};
static const unsigned char file_data_secrets_js[] = {
#embed "Assets/data/secrets.js"
};
static const unsigned char file_data_volumes_js[] = {
#embed "Assets/data/volumes.js"
};
static const unsigned char file_deploy_deploy_js[] = {
#embed "Assets/deploy/deploy.js"
};
static const unsigned char file_deploy_draft_js[] = {
#embed "Assets/deploy/draft.js"
};
static const unsigned char file_deploy_inputs_js[] = {
#embed "Assets/deploy/inputs.js"
};
static const unsigned char file_deploy_plan_js[] = {
#embed "Assets/deploy/plan.js"
};
static const unsigned char file_deploy_progress_js[] = {
#embed "Assets/deploy/progress.js"
};
static const unsigned char file_deploy_source_js[] = {
#embed "Assets/deploy/source.js"
};
static const unsigned char file_deploy_templates_js[] = {
#embed "Assets/deploy/templates.js"
};
static const unsigned char file_deploy_upload_js[] = {
#embed "Assets/deploy/upload.js"
};
static const unsigned char file_early_js[] = {
#embed "Assets/early.js"
};
static const unsigned char file_icons_svg[] = {
#embed "Assets/icons.svg"
};
static const unsigned char file_images_images_js[] = {
#embed "Assets/images/images.js"
};
static const unsigned char file_images_registries_js[] = {
#embed "Assets/images/registries.js"
};
static const unsigned char file_images_scans_js[] = {
#embed "Assets/images/scans.js"
};
static const unsigned char file_images_updates_js[] = {
#embed "Assets/images/updates.js"
};
static const unsigned char file_index_html[] = {
#embed "Assets/index.html"
};
static const unsigned char file_main_js[] = {
#embed "Assets/main.js"
};
static const unsigned char file_models_definition_js[] = {
#embed "Assets/models/definition.js"
};
static const unsigned char file_models_hub_js[] = {
#embed "Assets/models/hub.js"
};
static const unsigned char file_models_inventory_js[] = {
#embed "Assets/models/inventory.js"
};
static const unsigned char file_models_library_js[] = {
#embed "Assets/models/library.js"
};
static const unsigned char file_models_models_js[] = {
#embed "Assets/models/models.js"
};
static const unsigned char file_models_weights_js[] = {
#embed "Assets/models/weights.js"
};
static const unsigned char file_monitoring_alerts_js[] = {
#embed "Assets/monitoring/alerts.js"
};
static const unsigned char file_monitoring_checkup_js[] = {
#embed "Assets/monitoring/checkup.js"
};
static const unsigned char file_monitoring_fixes_js[] = {
#embed "Assets/monitoring/fixes.js"
};
static const unsigned char file_monitoring_logs_js[] = {
#embed "Assets/monitoring/logs.js"
};
static const unsigned char file_monitoring_notify_js[] = {
#embed "Assets/monitoring/notify.js"
};
static const unsigned char file_monitoring_overview_js[] = {
#embed "Assets/monitoring/overview.js"
};
static const unsigned char file_monitoring_targets_js[] = {
#embed "Assets/monitoring/targets.js"
};
static const unsigned char file_monitoring_timeline_js[] = {
#embed "Assets/monitoring/timeline.js"
};
static const unsigned char file_network_exposure_js[] = {
#embed "Assets/network/exposure.js"
};
static const unsigned char file_network_https_js[] = {
#embed "Assets/network/https.js"
};
static const unsigned char file_network_network_js[] = {
#embed "Assets/network/network.js"
};
static const unsigned char file_network_policies_js[] = {
#embed "Assets/network/policies.js"
};
static const unsigned char file_network_routes_js[] = {
#embed "Assets/network/routes.js"
};
static const unsigned char file_search_find_js[] = {
#embed "Assets/search/find.js"
};
static const unsigned char file_search_search_js[] = {
#embed "Assets/search/search.js"
};
static const unsigned char file_security_admission_js[] = {
#embed "Assets/security/admission.js"
};
static const unsigned char file_security_compliance_js[] = {
#embed "Assets/security/compliance.js"
};
static const unsigned char file_security_security_js[] = {
#embed "Assets/security/security.js"
};
static const unsigned char file_security_signon_js[] = {
#embed "Assets/security/signon.js"
};
static const unsigned char file_security_sso_js[] = {
#embed "Assets/security/sso.js"
};
static const unsigned char file_security_tokens_js[] = {
#embed "Assets/security/tokens.js"
};
static const unsigned char file_settings_appearance_js[] = {
#embed "Assets/settings/appearance.js"
};
static const unsigned char file_settings_quotas_js[] = {
#embed "Assets/settings/quotas.js"
};
static const unsigned char file_settings_settings_js[] = {
#embed "Assets/settings/settings.js"
};
static const unsigned char file_theme_js[] = {
#embed "Assets/theme.js"
};
static const unsigned char file_widgets_chart_js[] = {
#embed "Assets/widgets/chart.js"
};
static const unsigned char file_widgets_editor_js[] = {
#embed "Assets/widgets/editor.js"
};
static const unsigned char file_widgets_parts_js[] = {
#embed "Assets/widgets/parts.js"
};
static const unsigned char file_widgets_table_js[] = {
#embed "Assets/widgets/table.js"
};
static const unsigned char file_widgets_terminal_js[] = {
#embed "Assets/widgets/terminal.js"
};
static const unsigned char file_widgets_views_js[] = {
#embed "Assets/widgets/views.js"
};

#define FILE_OF(name, bytes) {name, bytes, sizeof(bytes)}
static const struct page_file files[] = {
    FILE_OF("actions/action.js", file_actions_action_js),
    FILE_OF("actions/command.js", file_actions_command_js),
    FILE_OF("actions/form.js", file_actions_form_js),
    FILE_OF("actions/schema.js", file_actions_schema_js),
    FILE_OF("app.css", file_app_css),
    FILE_OF("apps/app.js", file_apps_app_js),
    FILE_OF("apps/apps.js", file_apps_apps_js),
    FILE_OF("apps/autoscale.js", file_apps_autoscale_js),
    FILE_OF("apps/environments.js", file_apps_environments_js),
    FILE_OF("apps/helm.js", file_apps_helm_js),
    FILE_OF("apps/jobs.js", file_apps_jobs_js),
    FILE_OF("apps/project.js", file_apps_project_js),
    FILE_OF("apps/replica.js", file_apps_replica_js),
    FILE_OF("apps/shell.js", file_apps_shell_js),
    FILE_OF("apps/sizing.js", file_apps_sizing_js),
    FILE_OF("apps/spec.js", file_apps_spec_js),
    FILE_OF("apps/update.js", file_apps_update_js),
    FILE_OF("apps/variables.js", file_apps_variables_js),
    FILE_OF("base/api.js", file_base_api_js),
    FILE_OF("base/dom.js", file_base_dom_js),
    FILE_OF("base/libraries.js", file_base_libraries_js),
    FILE_OF("base/session.js", file_base_session_js),
    FILE_OF("base/state.js", file_base_state_js),
    FILE_OF("base/tar.js", file_base_tar_js),
    FILE_OF("base/words.js", file_base_words_js),
    FILE_OF("cluster/cluster.js", file_cluster_cluster_js),
    FILE_OF("cluster/clusters.js", file_cluster_clusters_js),
    FILE_OF("cluster/discovery.js", file_cluster_discovery_js),
    FILE_OF("cluster/membership.js", file_cluster_membership_js),
    FILE_OF("cluster/nodes.js", file_cluster_nodes_js),
    FILE_OF("cluster/profile.js", file_cluster_profile_js),
    FILE_OF("cluster/usage.js", file_cluster_usage_js),
    FILE_OF("data/backups.js", file_data_backups_js),
    FILE_OF("data/buckets.js", file_data_buckets_js),
    FILE_OF("data/databases.js", file_data_databases_js),
    FILE_OF("data/files.js", file_data_files_js),
    FILE_OF("data/resources.js", file_data_resources_js),
    FILE_OF("data/risks.js", file_data_risks_js),
    FILE_OF("data/secrets.js", file_data_secrets_js),
    FILE_OF("data/volumes.js", file_data_volumes_js),
    FILE_OF("deploy/deploy.js", file_deploy_deploy_js),
    FILE_OF("deploy/draft.js", file_deploy_draft_js),
    FILE_OF("deploy/inputs.js", file_deploy_inputs_js),
    FILE_OF("deploy/plan.js", file_deploy_plan_js),
    FILE_OF("deploy/progress.js", file_deploy_progress_js),
    FILE_OF("deploy/source.js", file_deploy_source_js),
    FILE_OF("deploy/templates.js", file_deploy_templates_js),
    FILE_OF("deploy/upload.js", file_deploy_upload_js),
    FILE_OF("early.js", file_early_js),
    FILE_OF("icons.svg", file_icons_svg),
    FILE_OF("images/images.js", file_images_images_js),
    FILE_OF("images/registries.js", file_images_registries_js),
    FILE_OF("images/scans.js", file_images_scans_js),
    FILE_OF("images/updates.js", file_images_updates_js),
    FILE_OF("index.html", file_index_html),
    FILE_OF("main.js", file_main_js),
    FILE_OF("models/definition.js", file_models_definition_js),
    FILE_OF("models/hub.js", file_models_hub_js),
    FILE_OF("models/inventory.js", file_models_inventory_js),
    FILE_OF("models/library.js", file_models_library_js),
    FILE_OF("models/models.js", file_models_models_js),
    FILE_OF("models/weights.js", file_models_weights_js),
    FILE_OF("monitoring/alerts.js", file_monitoring_alerts_js),
    FILE_OF("monitoring/checkup.js", file_monitoring_checkup_js),
    FILE_OF("monitoring/fixes.js", file_monitoring_fixes_js),
    FILE_OF("monitoring/logs.js", file_monitoring_logs_js),
    FILE_OF("monitoring/notify.js", file_monitoring_notify_js),
    FILE_OF("monitoring/overview.js", file_monitoring_overview_js),
    FILE_OF("monitoring/targets.js", file_monitoring_targets_js),
    FILE_OF("monitoring/timeline.js", file_monitoring_timeline_js),
    FILE_OF("network/exposure.js", file_network_exposure_js),
    FILE_OF("network/https.js", file_network_https_js),
    FILE_OF("network/network.js", file_network_network_js),
    FILE_OF("network/policies.js", file_network_policies_js),
    FILE_OF("network/routes.js", file_network_routes_js),
    FILE_OF("search/find.js", file_search_find_js),
    FILE_OF("search/search.js", file_search_search_js),
    FILE_OF("security/admission.js", file_security_admission_js),
    FILE_OF("security/compliance.js", file_security_compliance_js),
    FILE_OF("security/security.js", file_security_security_js),
    FILE_OF("security/signon.js", file_security_signon_js),
    FILE_OF("security/sso.js", file_security_sso_js),
    FILE_OF("security/tokens.js", file_security_tokens_js),
    FILE_OF("settings/appearance.js", file_settings_appearance_js),
    FILE_OF("settings/quotas.js", file_settings_quotas_js),
    FILE_OF("settings/settings.js", file_settings_settings_js),
    FILE_OF("theme.js", file_theme_js),
    FILE_OF("widgets/chart.js", file_widgets_chart_js),
    FILE_OF("widgets/editor.js", file_widgets_editor_js),
    FILE_OF("widgets/parts.js", file_widgets_parts_js),
    FILE_OF("widgets/table.js", file_widgets_table_js),
    FILE_OF("widgets/terminal.js", file_widgets_terminal_js),
    FILE_OF("widgets/views.js", file_widgets_views_js),
};

const struct page_file *page_file_at(size_t number) {
    return number < sizeof(files) / sizeof(files[0]) ? &files[number] : NULL;
}
